# Shared functions of the faults that act on a node's processes.
count
is_alive "$state/life-$counter"

# family PID: prints PID and the PIDs of all its descendants.
family() {
  echo "$1"
  for child in $(cat "/proc/$1/task"/*/children 2>/dev/null); do family "$child"; done
}

# processes: prints each PID of the node once. This includes processes in the node's systemd unit that do not descend
# from the main process, such as PostgreSQL under Patroni.
processes() {
  {
    family "$life_pid"
    [ -z "$unit" ] || grep -l "/$unit\$" /proc/[0-9]*/cgroup 2>/dev/null | cut -d / -f 3
  } | sort -u
}

