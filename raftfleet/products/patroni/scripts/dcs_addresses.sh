{ grep -lx patroni /proc/[0-9]*/comm; grep -lzE '(^|/)patroni(\.py)?$' /proc/[0-9]*/cmdline; } 2>/dev/null |
cut -d/ -f1-3 | sort -u | while read -r process; do
  (cd "$process/cwd" || true; path=$(tr '\0' '\n' <"$process/cmdline" | tail -n 1)
    case $path in *.yml | *.yaml) cat "$path" ;; *) cat "$path"/*.y*ml ;; esac)
  tr '\0' '\n' <"$process/environ" | sed -n 's/^PATRONI_\([A-Z]*3\?\)_\(HOSTS\?\|URL\)=/\1: /p' | tr A-Z a-z
done 2>/dev/null | awk '/^[a-z]/ { kind = $1; sub(/:.*/, "", kind) }
  kind ~ /^(etcd3?|consul|zookeeper)$/ && !/^ *#|password|username/ {
    while (match($0, /[A-Za-z0-9_.-]+:[0-9]+/)) {
      print kind, substr($0, RSTART, RLENGTH); $0 = substr($0, RSTART + RLENGTH) } }'
