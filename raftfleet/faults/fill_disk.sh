# Fills the disk that holds a node's data. The filler file is created in the data directory and then unlinked while a
# process keeps it open, so the space is freed when that process exits or the host reboots.
# Inputs: $data (the data directory as the node sees it), $free (bytes to leave free), $root_disk (yes: allow filling
# the root file system).
count
is_alive "$state/life-$counter"
folder=$(on_host "$data")
file=$folder/raftfleet-full-disk # a fixed name, so that a sudoers rule can match it

# An unprivileged user may have no access to the directory. In that case, inspect the disk through the nearest
# accessible parent.
seen=${folder:-/}
until stat -L "$seen" >/dev/null 2>&1; do
  seen=${seen%/*}
  seen=${seen:-/}
done

device() { stat -L -c %d -- "$1" 2>/dev/null; }

# room: prints the number of bytes that the node can still write. A node that runs as root can also use the reserved
# blocks, except those that ext4 reserves for itself.
disk=$(readlink -f "$(df -P -- "$seen" | sed -n '2s/ .*//p')")
kept=$(cat "/sys/fs/ext4/${disk##*/}/reserved_clusters" 2>/dev/null)
room() {
  set -- $(stat -f -c '%a %f %S' -- "$seen")
  [ "$(stat -c %u "/proc/$life_pid" 2>/dev/null)" != 0 ] || set -- $(($2 - ${kept:-0})) "$2" "$3"
  echo $(($1 * $3))
}

# allocate BYTES: the order of the arguments has to match the sudoers line. With the file first, its wildcard cannot
# name another file.
allocate() {
  if [ -n "$sudo" ] && sudo -n -l 2>/dev/null | tr -s ' \n' ' ' | grep -qF -e "fallocate $file -l"; then
    allocate() { as_root fallocate "$file" -l "$1"; }
  else
    allocate() { as_root fallocate -l "$1" "$file"; }
  fi
  allocate "$1"
}

# fill: allocates 90% of the free space, or all of it if less than 16 MiB is left. It works in steps because an
# allocation fails completely if other processes use up the space in the meantime.
fill() {
  more=$(($(room) - free))
  [ "$more" -lt 16777216 ] || more=$((more / 10 * 9))
  allocate $((taken + more)) 2>/dev/null && taken=$((taken + more))
}

is_full() { [ "$(room)" -le $((free + 1048576)) ]; }

# stays_full: succeeds once the disk has been full for one second, and refills it otherwise. A node that cannot write
# may release hundreds of megabytes of preallocated space.
stays_full() {
  if is_full; then
    [ $((now - full_since)) -ge 100 ]
  else
    fill
    now
    full_since=$now
    false
  fi
}

fault_check() {
  command -v fallocate >/dev/null || { echo "missing fallocate, which is needed to fill a disk: apt-get install util-linux"; return; }
  node_inode=$(stat -L -c %d:%i -- "/proc/$life_pid/root$data" 2>/dev/null)
  if [ -z "$folder" ]; then
    echo "missing a volume for $data: the container's own file system is on a disk that all containers share"
  elif [ "$seen" != "$folder" ] && [ -x "$seen" ]; then
    echo "missing the data directory $data: set the correct path in the inventory"
  elif [ -n "$node_inode" ] && [ "$(stat -L -c %d:%i -- "$folder")" != "$node_inode" ]; then
    echo "missing access to the node's data directory $data: the node runs in a container, where that path is a different directory"
  elif [ "$(device "$seen")" = "$(device /)" ] && [ "$root_disk" != yes ]; then
    echo "missing a dedicated disk for $data: filling the root disk would affect the whole host. Set root_disk: true to fill it anyway"
  elif [ "$(device "$seen")" = "$(device "${state%/clusters/*}")" ]; then
    echo "missing a separate disk for raftfleet's undo records, which would be on the same disk as $data: log in as root"
  elif [ "$(room)" -le "$free" ]; then
    echo "missing free space above free_mb: only $(($(room) / 1048576)) MB are left on the disk of $data"
  fi
}

# tee keeps the file open until the process that feeds its input exits. Output from tee proves that it has opened the
# file.
fault_inject() {
  rm -f "$running.pipe" && mkfifo "$running.pipe" || return
  run_apart '' sh -c '
    $1 tee -a "$2" <"$3.pipe" >"$3.open" &
    exec >"$3.pipe"
    echo
    exec sleep infinity
  ' sh "$sudo" "$file" "$running"
  taken=4096 full_since=0 # the newline that tee wrote occupies the first page
  within 500 test -s "$running.open" && within 1200 stays_full
  as_root rm -f "$file"
}

fault_holds() { runs && is_full; }

fault_undo() {
  rm -f "$running.pipe" "$running.open"
  end_all && { [ -z "$folder" ] || as_root rm -f "$file"; } # $folder is empty if the container no longer exists
}
