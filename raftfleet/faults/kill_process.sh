# Kills the process named $process, which the node's main process supervises. No other process is signalled.
called() { { read -r name <"/proc/$1/comm"; } 2>/dev/null && [ "$name" = "$process" ]; }

# top_level_processes: prints `PID START_TIME` for each $process in the node's cgroup whose parent is not also a $process.
top_level_processes() {
  for candidate in /proc/[0-9]*; do
    candidate=${candidate#/proc/}
    called "$candidate" && cmp -s "/proc/$candidate/cgroup" "/proc/$life_pid/cgroup" || continue
    { read -r stat <"/proc/$candidate/stat"; } 2>/dev/null || continue
    set -- ${stat##*) }
    called "$2" || echo "$candidate ${20}"
  done
}

fault_check() {
  [ "$life_pid" != 0 ] || { echo "missing a running node"; return; }
  matches=$(top_level_processes | wc -l)
  [ "$matches" = 1 ] || echo "missing a unique $process process in the node's cgroup: it has $matches"
}
fault_inject() {
  top_level_processes >"$state/killed-$fault"
  read -r pid start <"$state/killed-$fault" && with_right kill kill -KILL "$pid"
}
is_gone() { ! same_process "$1" "$2"; }
fault_holds() { read -r pid start <"$state/killed-$fault" && within 200 is_gone "$pid" "$start"; }

# The node's supervisor restarts the process, so only the record needs to be removed.
fault_undo() { rm -f "$state/killed-$fault"; }
