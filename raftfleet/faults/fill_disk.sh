# Fills the disk with a node's data, by a file in their folder that loses its name at once: a process keeps it open, so the
# kernel removes it when that process ends, and after a reboot. In: $data (the folder, as the node sees it), $free
# (bytes to leave), $root_disk (yes: even the disk that the whole host lives on).
count
lives "$state/life-$counter"
folder=$(on_host "$data")
file=$folder/raftfleet-full-disk # always the same, so that sudoers can name it

# An ordinary user may not look into the folder: then the nearest one above it tells about the disk.
seen=${folder:-/}
until stat -L "$seen" >/dev/null 2>&1; do
  seen=${seen%/*}
  seen=${seen:-/}
done

device() { stat -L -c %d -- "$1" 2>/dev/null; }

# room: the bytes that the node could still write; root may use the part that is reserved, but not what ext4 keeps for itself.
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

# fill: takes most of the room, or the rest of it. If others write meanwhile, and too little is left, all of one step fails.
fill() {
  more=$(($(room) - free))
  [ "$more" -lt 16777216 ] || more=$((more / 10 * 9))
  allocate $((taken + more)) 2>/dev/null && taken=$((taken + more))
}

is_full() { [ "$(room)" -le $((free + 1048576)) ]; }

# stays_full: a node that can no longer write may give back what it had reserved, hundreds of MB. That is taken too.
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

fault_lacks() {
  command -v fallocate >/dev/null || { echo "lacks fallocate, which fills disks: apt-get install util-linux"; return; }
  its_own=$(stat -L -c %d:%i -- "/proc/$life_pid/root$data" 2>/dev/null)
  if [ -z "$folder" ]; then
    echo "lacks a volume for $data: what a container keeps in itself is on the disk of all containers"
  elif [ "$seen" != "$folder" ] && [ -x "$seen" ]; then
    echo "lacks the data directory $data: say in the inventory where it is"
  elif [ -n "$its_own" ] && [ "$(stat -L -c %d:%i -- "$folder")" != "$its_own" ]; then
    echo "lacks the data directory that the node itself sees as $data: it runs in a container"
  elif [ "$(device "$seen")" = "$(device /)" ] && [ "$root_disk" != yes ]; then
    echo "lacks a disk for $data alone, and all of the host would suffer; root_disk: true fills it all the same"
  elif [ "$(device "$seen")" = "$(device "${state%/clusters/*}")" ]; then
    echo "lacks a place for our own records on another disk than $data: log in as root"
  elif [ "$(room)" -le "$free" ]; then
    echo "lacks the free space to fill: $(($(room) / 1048576)) MB are left on the disk of $data"
  fi
}

# tee keeps the file open for as long as the process lives that it reads from. Once it answers, it has opened it.
fault_inject() {
  rm -f "$running.pipe" && mkfifo "$running.pipe" || return
  run_apart '' sh -c '
    $1 tee -a "$2" <"$3.pipe" >"$3.open" &
    exec >"$3.pipe"
    echo
    exec sleep infinity
  ' sh "$sudo" "$file" "$running"
  taken=4096 full_since=0 # the first page has been used for what tee was told
  within 500 test -s "$running.open" && within 1200 stays_full
  as_root rm -f "$file"
}

fault_holds() { runs && is_full; }

fault_undo() {
  rm -f "$running.pipe" "$running.open"
  end_all && { [ -z "$folder" ] || as_root rm -f "$file"; } # a container that is gone has none
}
