# Shared functions of the faults that last as long as a background process runs. The undo kills the process, and so does
# a reboot.
running=$state/runs-$fault

# run_apart RIGHT COMMAND...: runs COMMAND detached from the SSH session, and records its PID and start time. RIGHT is
# the capability that COMMAND needs (see with_right).
run_apart() {
  right=$1
  shift
  with_right "$right" setsid -f sh -c '
    note() { echo "$1 ${22}"; }
    read -r stat </proc/self/stat
    note $stat >>"$0"
    exec "$@"
  ' "$running" "$@" </dev/null >/dev/null 2>&1 7>&- 9>&-
}

# runs: succeeds if the fault's only background process is running, and sets $pid to its PID.
runs() { { read -r pid start <"$running"; } 2>/dev/null && same_process "$pid" "$start"; }

none_runs() {
  while read -r pid start; do
    ! same_process "$pid" "$start" || return
  done <"$running"
}

end_all() {
  [ -f "$running" ] || return 0
  while read -r pid start; do
    ! same_process "$pid" "$start" || kill -KILL "$pid"
  done <"$running"
  within 500 none_runs && rm -f "$running"
}

