# Prints `outgoing PORT` for each hexadecimal TCP port "$@" that has no listener, but is the source port of a connection.
# A connection that the node has accepted does not prevent its bind. Its remote port is another ephemeral port.
for port; do
  sockets=$(grep -hsE "^ *[0-9]+: [0-9A-F]+:$port " /proc/net/tcp /proc/net/tcp6)
  case $sockets in *':0000 0A '*) continue ;; esac
  ! printf '%s\n' "$sockets" | grep -qE ":$port [0-9A-F]+:($port|[0-7]...) " || echo "outgoing $port"
done
