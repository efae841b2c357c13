#!/usr/bin/env bash
# Usage: build_k3s.sh DIRECTORY
# Builds a stand-in for the k3s server from published Go modules. The first build takes half an hour on two cores.
set -euo pipefail
folder=$(realpath "$1") here=$(realpath "$(dirname "$0")") kubernetes=1.31.4
export PATH=$PATH:/usr/local/go/bin
mkdir -p "$folder/source" && cd "$folder/source"
cp -r "$here/k3s-server" .
if [ ! -f go.sum ]; then
  rm -f go.mod && go mod init programs
  kept=$(go mod download -json "k8s.io/kubernetes@v$kubernetes" | sed -n 's/.*"Dir": "\(.*\)".*/\1/p')
  # The module refers to staging directories that it does not contain. Replace them with their published modules.
  {
    echo "module programs"
    grep -m 1 '^go ' "$kept/go.mod"
    echo "require k8s.io/kubernetes v$kubernetes"
    sed -n 's#^\s*\(k8s\.io/\S*\) => \./staging.*#replace \1 => \1 v0.'"${kubernetes#1.}"'#p' "$kept/go.mod"
  } >go.mod
  go mod tidy
fi
version=k8s.io/component-base/version
flags="-s -w -X $version.gitVersion=v$kubernetes -X $version.gitMajor=1 -X $version.gitMinor=31"
go build -ldflags="$flags" -o "$folder/k3s-server" ./k3s-server
