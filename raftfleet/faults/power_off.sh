# Cuts the power of a node's disk: the file system forgets what was not synced, and is mounted anew by the undo. The node's
# processes stand still from that moment on. In: $data (the folder, as the node sees it), $start_again and $undo (what
# `stop.sh` arms), and to inject it $moment (on the boot clock) and $strikes_python, $strikes_perl (cut_power.py, .pl).
folder=$(on_host "$data")

# What `disk.sh` noted, where it holds up the node's syncs.
held_up=$(ls "$state"/runs-disk-*.syncs 2>/dev/null)

# Only the last seconds are at stake: a node that also forgot how it was set up would not show what it loses. But nothing gets to a
# disk that hangs.
[ "$act" != arm ] || [ -n "$held_up" ] || sync -f "$folder"

# disk_of FOLDER: the file system that it is on.
disk_of() {
  set -- $(findmnt -n -r -o TARGET,SOURCE,FSTYPE,FSROOT,OPTIONS -T "$1")
  place=$1 source=$2 kind=$3 part=$4 options=$5
}

# users: the processes with files open on the disk.
users() {
  number=$(stat -c %d -- "$place")
  stat -L -c '%d %n' /proc/[0-9]*/fd/* /proc/[0-9]*/cwd /proc/[0-9]*/exe 2>/dev/null |
    sed -n "s|^$number /proc/\([0-9]*\)/.*|\1|p" | sort -un
}

# other_mounts: the processes whose mount namespace keeps the file system mounted after we unmount it. The kernel would then
# reuse the failed file system instead of reading it from the disk. An unmount propagates to a copy of the mount only if the
# copy is at the same path, its parent is a peer or slave of our parent, and nothing is mounted below it. That is true of
# PrivateTmp= and ProtectSystem=, but not of `unshare -m`, BindPaths= or a container's volume.
other_mounts() {
  { sed 's/^/self /' /proc/self/mountinfo; grep '' /proc/[0-9]*/mountinfo /dev/null | sed 's|^/proc/\([0-9]*\)/mountinfo:|\1 |'; } 2>/dev/null |
    awk -v disk="$(mountpoint -d "$place")" -v place="$place" '
      $4 == disk { if ($1 == "self") ours = $2; else pids[$2] = pids[$2] " " $1 }
      !($2 in parent) {
        parent[$2] = $3; path[$2] = $6
        if ($6 != place) has_child[$3] = 1
        for (i = 8; i < NF && $i != "-"; i++) {
          split($i, tag, ":")
          if (tag[1] == "shared") peers[$2] = tag[2]; else if (tag[1] == "master") master[$2] = tag[2]
        }
        if (($2 in peers) && ($2 in master)) group_master[peers[$2]] = master[$2]
      }
      END {
        source = peers[parent[ours]]
        for (id in pids) {
          if (id == ours) continue
          group = peers[parent[id]] != "" ? peers[parent[id]] : master[parent[id]]
          while (group != "" && group != source) group = group_master[group]
          if (group == "" || path[id] != place || (id in has_child)) print pids[id]
        }
      }'
}

# runs_as PID WORDS: whether these are in its command line.
runs_as() { tr '\0' ' ' <"/proc/$1/cmdline" 2>/dev/null | grep -qF -e "$2"; }

# strangers PID...: those that are neither the node's nor ours. Its waiter ends with it, and whoever follows its log begins anew.
strangers() {
  own=" $(processes | tr '\n' ' ')"
  for one in $(printf '%s\n' "$@" | sort -un); do
    case $own in *" $one "*) continue ;; esac
    runs_as "$one" "$state/waiter" || runs_as "$one" 'tail -q -c +' ||
      { read -r name <"/proc/$one/comm" && echo "$name ($one)"; } 2>/dev/null
  done
}

fault_lacks() {
  [ "$life_pid" != 0 ] || { echo "lacks a running node"; return; }
  [ "$(id -u)" = 0 ] || { echo "lacks root's rights, without which no disk loses power: log in as root"; return; }
  command -v findmnt >/dev/null || { echo "lacks findmnt: apt-get install mount"; return; }
  command -v python3 >/dev/null || perl -MTime::HiRes -e 1 2>/dev/null || { echo "lacks python3 or perl"; return; }
  [ -d "$folder" ] || { echo "lacks the data directory $data"; return; }
  disk_of "$folder"
  case $place in
    / | /boot | /etc | /usr | /var) echo "lacks a disk for $data alone: much of the host lives on $place (the drill host-reset resets the whole host)"; return ;;
  esac
  case $kind in ext4 | xfs) ;; *) echo "lacks ext4 or xfs for $data: $place is $kind"; return ;; esac
  others=$(findmnt -n -r -o TARGET -S "$source"; findmnt -n -r -R -o TARGET "$place")
  others=$(echo "$others" | grep -vxF -e "$place" | tr '\n' ' ')
  if [ "$part" != / ] || ! [ -b "$source" ]; then echo "lacks a disk for $data alone: $place is a part of another"
  elif [ -n "$others" ]; then echo "lacks a disk for $data alone: on or below that of $place is also $others"
  elif others=$(strangers $(users) | tr '\n' ' ') && [ -n "$others" ]; then
    echo "lacks a disk that only the node uses: on $place files are open by $others"
  elif others=$(strangers $(other_mounts) | tr '\n' ' ') && [ -n "$others" ]; then
    echo "lacks a disk that only the node uses: $place is also mounted in the mount namespace of ${others% }, so it could not be mounted again after the power loss. Stop that process first"
  fi
}

fault_inject() {
  fault_lacks >"$running" # something may have changed since somebody asked
  [ ! -s "$running" ] || return
  for one in $(users); do
    ! runs_as "$one" "$state/waiter" && { read -r stat <"/proc/$one/stat"; } 2>/dev/null || continue
    set -- ${stat##*) }
    echo "$one ${20}"
  done >"$running"
  echo "$place $source $kind $options" >"$running.disk"
  # From here on the host starts the node again, should nobody else.
  if [ -n "$undo" ]; then
    printf '%s\n' "$undo" >"$state/undo" && printf '%s\n' "# boot $boot" "$start_again" >"$state/armed/stop" || return
  fi
  first='chrt -f 1' # the moment counts
  $first true 2>/dev/null || first=
  if command -v python3 >/dev/null; then
    $first python3 -S -E -c "$strikes_python" "$place" "$moment" $(processes)
  else
    $first perl -e "$strikes_perl" "$place" "$moment" $(processes)
  fi
  for one in $held_up; do (running=${one%.syncs} && end_all); done # who holds up a sync holds up the exit, too
}

works() { mkdir "$place/raftfleet-$fault" 2>/dev/null && rmdir "$place/raftfleet-$fault"; }

fault_holds() { read -r place _ <"$running.disk" && ! works; }

# comes_back: the file system is only read from the disk again once nobody uses the old one.
comes_back() {
  ! mountpoint -q "$place" || umount "$place" || return
  mount -t "$kind" -o "$options" "$source" "$place" && works
}

fault_undo() {
  [ -f "$running.disk" ] || return 0
  read -r place source kind options <"$running.disk"
  exec 8<"$source" || return # a loop device would be gone with its last user
  end_all
  within 1000 comes_back
  back=$?
  exec 8<&-
  [ $back = 0 ] && rm -f "$running.disk"
}
