# Sets $node_view to the prefix of the paths as the process $life_pid sees them, if its unit has given it its own mounts.
node_view=
if [ -z "$container$manifest" ] && [ -d "/proc/${life_pid:-none}/root/" ] &&
  ! { [ "/proc/$life_pid/ns/mnt" -ef /proc/self/ns/mnt ] && [ "/proc/$life_pid/root" -ef / ]; }; then
  # The node itself could have made the mounts in a user namespace, unless that maps root, as PrivateUsers= does.
  if [ "/proc/$life_pid/ns/user" -ef /proc/self/ns/user ] || { read -r inner outer _ <"/proc/$life_pid/uid_map" && [ "$inner:$outer" = 0:0 ]; }; then
    node_view=/proc/$life_pid/root
  fi
fi

# locate PATH: sets $located to the file that the unit has mounted at a path, or else to the path. A restart empties a private /tmp.
locate() {
  located=$1
  case $1 in /tmp/* | /var/tmp/* | [!/]*) return 0 ;; esac
  [ ! -s "$node_view$1" ] || [ "$node_view$1" -ef "$1" ] || located=$node_view$1
  [ -e "$1" ] || [ "$node_view/" -ef / ] || located=$node_view$1
}
