# Controls a node with the shell commands $start_command, $stop_command, $kill_command and $pid_command.
# $stop_signal is the signal that $stop_command sends. $stop_by_INT and $stop_by_TERM, if set, send another.
exit_wait=0 # the exit is never recorded

# The commands of a node that the login user has started need no sudo, although faults can use it.
command_sudo=$sudo
[ "$own_uid" != "$node_owner" ] || command_sudo=
as_root() { if [ "$1 $2" = "sh -c" ]; then $command_sudo "$@"; else $sudo "$@"; fi; }

# can_run PROGRAMS: fails, and prints the reason, if a less privileged user can change one of these quoted paths.
can_run() {
  [ -n "$1" ] || return 0
  [ -n "$command_sudo" ] && executing_uid=0 || executing_uid=$own_uid
  distrusted=$(eval "check_trust $executing_uid $1") && return 0
  printf '%s\n' "refused ${distrusted#untrusted }" \
    "hint make root the owner of that path, or begin the command in raft_commands with \`runuser -u OWNER --\`"
  return 1
}

# find_main: sets $main to the PID of the running node (or empty) and $main_start to its start time. If the output of
# $pid_command is invalid, $odd describes the problem.
find_main() {
  main= odd=
  [ -n "$pid_is_trusted" ] || can_run "$pid_programs" >/dev/null || return 0
  pid_is_trusted=yes
  pid_output=$(eval "$user_locale; as_root $pid_command" 2>/dev/null </dev/null)
  answer=$?
  case $pid_output in
    0 | '') ;;
    *[!0-9]*) [ "$answer" != 0 ] || odd="printed $(echo "$pid_output" | head -n 1)" ;;
    *) read_main_start "$pid_output" && main=$pid_output ;;
  esac
  [ "$answer" -lt 126 ] || odd="ended with status $answer"
}

update_record() {
  latest
  ! is_alive "$state/life-$number" || return 0
  life_pid=
  find_main
  if [ -n "$main" ]; then
    record_life "$main" "$main_start"
  elif [ "$number" = 0 ] && [ -z "$command_sudo$starting" ] && hides_processes; then
    # A search of /proc without a result proves nothing, unless this user has seen the node's process before.
    case $pid_command in *pgrep* | *pidof* | *[!a-z]ps\ * | */proc/*) process_hidden=yes ;; esac
  fi
}

can_start() {
  can_run "$pid_programs" || return 1
  find_main
  if [ -z "$main$odd" ] && [ -n "$command_sudo" ]; then
    odd=$(eval "$user_locale; as_root $pid_command" 2>&1 >/dev/null </dev/null | sed -n 's/^sudo: /cannot be run: &/p')
  fi
  [ -n "$odd" ] || return 0
  echo "refused \`pid\` of raft_commands $odd"
  case $odd in cannot*) echo "hint docs/guides/privileges.md lists what sudo must allow"; return 1 ;; esac
  echo "hint that command has to print one number, the pid of the node's process, and nothing while the node does not run"
  return 1
}
can_stop() {
  can_start && can_run "$control_programs" || return 1
  case $signal in 2) name=INT other=$stop_by_INT ;; 15) name=TERM other=$stop_by_TERM ;; *) other= ;; esac
  [ -n "$other" ] || return 0
  # A shell starts a background job with SIGINT ignored, and a JVM keeps it so.
  ignored=$(sed -n 's/^SigIgn:.*\(....\)$/\1/p' "/proc/$main/status" 2>/dev/null)
  if [ $((0x${ignored:-0} >> (signal - 1) & 1)) = 1 ]; then
    printf '%s\n' "refused its process ignores SIG$name" "hint omit \`stop_signal\` and \`signal\`, so that it gets SIG$stop_signal"
    return 1
  fi
  stop_command=$other stop_signal=$name
}

# The command's output is discarded, because the node could keep writing to it for months.
start_process() {
  starting=yes process_hidden=
  rm -f "$state/started"
  can_run "$control_programs" >/dev/null || { echo 126 >"$state/started"; return 0; }
  leave_session
  setsid -f sh -c "$user_locale; $command_sudo$start_command; echo \$? >'$state/started'" </dev/null >/dev/null 2>&1 7>&- 9>&-
}

start_rejected() {
  started=0
  { read -r started <"$state/started"; } 2>/dev/null
  case $started in 0 | '') false ;; esac
}

explain() {
  can_run "$control_programs" || return 0
  if start_rejected; then
    echo "refused \`start\` of raft_commands ended with status $started"
    echo "hint run that command on the host to see why it fails"
  elif [ -f "$state/started" ]; then
    echo "refused \`start\` of raft_commands has ended, but its \`pid\` command finds no running process"
    echo "hint read the node's log, and run both commands on the host. A pid file that remains from a crash can keep a script from starting the node"
  else
    echo "refused \`start\` of raft_commands has not ended yet, and its \`pid\` command finds no running process"
  fi
}

how_to_end() {
  rm -f "$state/stopped"
  stop="($user_locale; $command_sudo$stop_command >/dev/null 2>'$state/stop.err'; status=\$?; : >'$state/stopped'; exit \$status)"
  if [ "$1" = 9 ]; then
    send="$user_locale; $command_sudo$kill_command 2>'$state/stop.err'" hold=$stop
  else
    send=$stop waits=yes
    echo "sends $stop_signal"
  fi
}

# The node is down once `stop` has finished and `pid` finds no running process. If the node was restarted after
# `stop`, it is stopped again.
held_down() {
  [ -f "$state/stopped" ] || return 1
  find_main
  [ -n "$main" ] || return 0
  (eval "$user_locale; as_root $stop_command") </dev/null >/dev/null 2>&1
  return 1
}

# A process title hides the configuration file that the derived command names.
planned_setup() {
  [ -n "$manual_line" ] && [ -n "$life_pid" ] || return 0
  case $(tr '\0' '\n' <"/proc/$life_pid/cmdline" | head -n 1) in
    *" "*) print_encoded planned.command "argv[]=$manual_line ; " ;;
  esac
}
print_output() { :; }
can_read_output() { false; }
