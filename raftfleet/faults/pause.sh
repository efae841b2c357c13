# Stops a node's process and its children, and continues them: by the means of whoever runs the node, else with SIGSTOP.
# include unit.sh
# signal_all STOP|CONT OWN: OWN is the command with which others do that.
signal_all() {
  if [ -n "$2" ]; then eval "as_root $2" >/dev/null 2>&1; else kill "-$1" $(family "$life_pid"); fi
}

# frozen PID: whether the kernel has frozen its control group, as `podman pause` does.
frozen() {
  while IFS=: read -r _ kind group; do
    case $kind in
      freezer) read -r says <"/sys/fs/cgroup/freezer$group/freezer.state" && [ "$says" = FROZEN ] && return ;;
      '') grep -qx 'frozen 1' "/sys/fs/cgroup$group/cgroup.events" && return ;;
    esac
  done <"/proc/$1/cgroup" 2>/dev/null
  return 1
}

# stands_still PID: status 2 if it has ended.
stands_still() {
  { read -r stat <"/proc/$1/stat"; } 2>/dev/null || return 2
  set -- "$1" ${stat##*) }
  case $2 in T | t) ;; *) frozen "$1" ;; esac
}

fault_lacks() { [ "$life_pid" != 0 ] || echo "lacks a running node"; }
fault_inject() { [ "$life_pid" != 0 ] && before_pause && signal_all STOP "$pause_command"; }
fault_holds() {
  [ "$life_pid" != 0 ] || return
  for one in $(family "$life_pid"); do
    stands_still "$one"
    [ $? != 1 ] || return 1
  done
}

# A process that has ended needs nothing.
fault_undo() {
  [ "$life_pid" != 0 ] || return 0
  signal_all CONT "$resume_command"
  after_pause || return 1
  for one in $(family "$life_pid"); do
    ! stands_still "$one" || return 1
  done
}
