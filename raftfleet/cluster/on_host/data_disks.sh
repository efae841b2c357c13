# nearest_accessible PATH: prints PATH, or its nearest accessible parent. An unprivileged user may have no access to a
# node's data directory, but can inspect its disk through a parent.
nearest_accessible() {
  until stat -L -- "${1:-/}" >/dev/null 2>&1; do
    case $1 in */*) set -- "${1%/*}" ;; *) set -- / ;; esac
  done
  printf '%s\n' "${1:-/}"
}

# one_per_disk DIRECTORIES: prints the first of a node's data directories on each file system. DIRECTORIES has one path
# per line, as the node sees it.
one_per_disk() (
  devices=' '
  printf '%s\n' "$1" | while IFS= read -r directory; do
    device=$(stat -L -c %d -- "$(nearest_accessible "$(on_host "$directory" </dev/null)")")
    case $devices in *" $device "*) continue ;; esac
    devices="$devices$device "
    printf '%s\n' "$directory"
  done
)

# on_each_disk FUNCTION: calls FUNCTION for each file system of the data directories in $data, concurrently, and
# succeeds if all calls do. FUNCTION gets the directory, and its number.
on_each_disk() {
  one_per_disk "$data" | {
    calls= disks=0 status=0
    while IFS= read -r directory; do
      disks=$((disks + 1))
      "$1" "$directory" "$disks" &
      calls="$calls $!"
    done
    for call in $calls; do wait "$call" || status=1; done
    exit "$status"
  }
}

# owner_of PATH: prints the user that owns PATH or its nearest accessible parent, or root if that user has no name.
owner_of() { id -un "$(stat -L -c %u -- "$(nearest_accessible "$1")")" 2>/dev/null | grep -vx '[0-9]*' || echo root; }
