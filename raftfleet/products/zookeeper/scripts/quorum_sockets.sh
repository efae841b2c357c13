# Prints the numbers of listening (state 0A) and established (state 01) TCP sockets on a local port. In: $port.
cat /proc/net/tcp /proc/net/tcp6 2>/dev/null | awk -v suffix="$(printf ':%04X$' "$port")" '
  $2 ~ suffix {sockets[$4]++}
  END {if (NR) print sockets["0A"] + 0, sockets["01"] + 0}'
