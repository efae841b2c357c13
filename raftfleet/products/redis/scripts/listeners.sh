# Prints the number of sockets that listen on a TCP port. In: $port.
cat /proc/net/tcp /proc/net/tcp6 2>/dev/null | grep -c ":$(printf %04X "$port") [0:]* 0A "
