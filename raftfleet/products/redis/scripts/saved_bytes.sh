# Prints the size of the snapshot that the main process is writing. Input: $directories, one per line.
# The file is named after the PID in the node's own namespace, which is 1 in most containers.
own_pid=$(awk '/^NSpid:/ {print $NF}' "/proc/$node_pid/status" 2>/dev/null)
printf '%s\n' "$directories" | while read -r directory; do
  stat -c %s -- "$directory/temp-${own_pid:-$node_pid}.rdb" 2>/dev/null || :
done
