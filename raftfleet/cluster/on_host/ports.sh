# Prints a node's latest process, and the listening sockets of its network namespace.
count
print_record life "$state/life-$counter"
if is_alive "$state/life-$counter"; then
  echo "alive yes"
  pid=$life_pid
else
  echo "alive no"
  pid=self
fi
print_record exit "$state/exit-$counter"

# Field 2 is the local address, 4 the state, 10 the inode; 0A is LISTEN, 07 an unconnected UDP socket.
# A shell reads byte by byte, and a busy host has thousands of connections, so grep filters them first.
listening() {
  { grep " $2 " "/proc/$pid/net/$3" || [ $? = 1 ] || cat "/proc/$pid/net/$3"; } 2>/dev/null |
    while read -r _ local _ state _ _ _ _ _ inode _; do
      if [ "$state" = "$2" ]; then echo "socket $1 ${local##*:} $inode"; fi
    done
}
listening tcp 0A tcp
listening tcp 0A tcp6
listening udp 07 udp
listening udp 07 udp6
if [ "$pid" != self ] && [ -r "/proc/$pid/fd" ]; then
  echo "owners known"
  ls -l "/proc/$pid/fd" 2>/dev/null | while read -r line; do
    case $line in *socket:\[*) inode=${line##*socket:[}; echo "owns ${inode%]}" ;; esac
  done
fi
