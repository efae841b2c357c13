#!/bin/sh
# Usage: fetch_mariadb.sh SUITE ARCHIVE
# Writes a tar archive with the MariaDB of a newer Debian release, and the libraries that it needs. apt uses the machine's mirror
# with private state, so nothing is installed on the machine.
set -eu
suite=$1 archive=$2
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
mkdir -p lists/partial archives/partial "$(dirname "$archive")"
# shellcheck disable=SC2016 # apt expands it
mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Created-By: Packages' 'Label: Debian' | head -n 1)
echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg target=Packages] $mirror $suite main" >sources.list
private_apt() {
  apt-get -qq -o "Dir::Etc::sourcelist=$work/sources.list" -o Dir::Etc::sourceparts=- -o "Dir::State::lists=$work/lists" \
    -o "Dir::Cache=$work" -o Dir::State::status=/dev/null "$@"
}
private_apt update
private_apt download mariadb-server mariadb-server-core mariadb-client mariadb-client-core galera-4 libaio1t64 libc6 libc-bin libstdc++6
for package in *.deb; do dpkg-deb --extract "$package" root; done
tar -C root -cf "$archive.new" usr etc/mysql
mv "$archive.new" "$archive"
