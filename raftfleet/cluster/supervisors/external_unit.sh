# Controls the externally managed systemd unit $unit.
read_unit_state() {
  main=0 began=0 main_ended=0 code=0 status=0 active= job= last=0 load_state=
  unparsed=$(systemctl show --property=MainPID,ExecMainPID,ExecMainStartTimestampMonotonic,ExecMainExitTimestampMonotonic,ExecMainCode,ExecMainStatus,ActiveState,Job,LoadState -- "$unit")
  unit_was_read=${unparsed:+yes}
  while next_line '='; do
    case $key in
      MainPID) main=$line_value ;;
      ExecMainPID) last=$line_value ;;
      ExecMainStartTimestampMonotonic) began=$line_value ;;
      ExecMainExitTimestampMonotonic) main_ended=$line_value ;;
      ExecMainCode) code=$line_value ;;
      ExecMainStatus) status=$line_value ;;
      ActiveState) active=$line_value ;;
      Job) job=$line_value ;;
      LoadState) load_state=$line_value ;;
    esac
  done
}

systemd_error() { systemctl show --property=LoadState -- "$unit" 2>&1 | tail -n 1; }

# has_same_main: tests whether the process that was the main process of the active unit still runs. A unit can replace
# its main process while it starts, but afterwards only by ending it, so systemd does not have to be queried.
has_same_main() {
  { read -r main main_start main_boot main_unit <"$state/main"; } 2>/dev/null || return 1
  read -r boot </proc/sys/kernel/random/boot_id
  [ "$main_boot $main_unit" = "$boot $unit" ] && same_process "$main" "$main_start"
}

update_record() {
  ! has_same_main || { record_life "$main" "$main_start"; return; }
  read_unit_state
  # Without a response from systemd, only an earlier record can show whether the node runs.
  [ -n "$unit_was_read" ] || [ -f "$state/counter" ] || { echo "cannot query systemd about the unit $unit: $(systemd_error)" >&2; exit 1; }
  if [ "$main" != 0 ] && read_main_start "$main"; then
    record_life "$main" "$main_start"
    read -r boot </proc/sys/kernel/random/boot_id
    [ "$active" != active ] || put_lines main "$main $main_start $boot $unit"
    return 0
  fi
  latest
  [ "$last" != 0 ] && [ "$code" != 0 ] && [ ! -f "$state/exit-$number" ] || return 0
  # A process that exited before its start was recorded has no record yet.
  if ! has_line "pid $last" "$state/life-$number"; then
    [ -z "$expected" ] && return
    record_life "$last" "$((began / 10000))"
  fi
  # CLD_EXITED is 1, CLD_KILLED 2 and CLD_DUMPED 3. Like a shell, record a signal as 128 plus its number.
  [ "$code" = 1 ] || status=$((128 + status))
  read -r uptime _ </proc/uptime
  exit_times=$(unit_stamp at "$main_ended") || exit_times="at ${uptime%.*} $uptime"
  put_lines "exit-$number" "counter $number" "status $status" "uptime $uptime" ${exit_times:+"$exit_times"}
}

can_start() { can_start_unit; }
can_start_unit() {
  [ -n "$load_state" ] || read_unit_state
  [ -n "$unit_was_read" ] || { echo "refused systemd cannot be queried about the unit $unit: $(systemd_error)"; return 1; }
  [ "$load_state" = loaded ] || { echo "refused there is no unit $unit on its host"; return 1; }
}

known_names() {
  systemctl list-unit-files --type=service --no-legend --no-pager | while read -r name _; do echo "known ${name%.service}"; done
}

start_process() {
  expected=yes
  avoid_start_limit
  if [ -n "$begins" ]; then # the bootstrap command blocks until the node is up
    rm -f "$state/started"
    setsid -f sh -c "$user_locale; $sudo$begin_command 2>'$state/start.err'; : >'$state/started'" </dev/null >/dev/null 2>&1 7>&- 9>&-
    return 0
  fi
  eval "as_root $start_command" </dev/null >/dev/null 2>"$state/start.err" 7>&- 9>&-
  :
}

start_rejected() {
  [ -z "$begins" ] || [ -f "$state/started" ] || return 1
  read_unit_state
  case $active in inactive | failed) [ -z "$job" ] ;; *) false ;; esac
}

is_preparing() { [ "$(systemctl show --property=SubState --value -- "$unit")" = start-pre ]; }

explain() {
  unit_text=$(tr '\n' ' ' <"$state/start.err")
  ! is_preparing || unit_text="its ExecStartPre= command has not finished"
  echo "refused systemd did not start $unit: ${unit_text:-it gave no reason}"
  echo "hint check the unit on its host: systemctl status $unit"
}

# how_to_end SIGNAL: sets $send to the command that ends the process, and $hold to the command that keeps systemd from
# restarting the unit. A graceful stop always uses the unit's own KillSignal=.
how_to_end() { stop_unit "$1"; }
stop_unit() {
  stop="$sudo$stop_command 2>'$state/stop.err'"
  if [ "$1" = 9 ]; then
    send="$sudo$kill_command >/dev/null 2>'$state/stop.err'"
    hold=$stop
    [ -z "$dependents" ] || hold="$sudo$hold_command 2>'$state/stop.err'" # an ordinary stop would stop them too
  else
    send=$stop
    hold=
    echo "sends $(systemctl show --property=KillSignal --value -- "$unit")"
  fi
}

held_down() {
  read_unit_state
  case $active in inactive | failed) [ "$main" = 0 ] && [ -z "$job" ] ;; *) false ;; esac
}

# planned_setup: prints the unit's configured command and environment, in case they cannot be read from /proc.
planned_setup() {
  commands= environment= from_files=
  unparsed=$(systemctl show --property=ExecStart,Environment,EnvironmentFiles -- "$unit")
  while next_line '='; do
    case $key in
      ExecStart) commands="$commands$line_value
" ;;
      Environment) environment=$line_value ;;
      EnvironmentFiles)
        file=${line_value%% *}
        [ -f "$file" ] || continue
        line_value=$(read_file "$file" 2>/dev/null </dev/null) || echo "unreadable $file"
        from_files="$from_files
$line_value" ;;
    esac
  done
  print_encoded planned.command "$commands"
  print_encoded planned.environment "$environment$from_files"
}

# asked_at: prints when systemd began to stop the unit, which can be before or after the return of systemctl.
asked_at() {
  deactivating=$(systemctl show --property=ActiveExitTimestampMonotonic --value -- "$unit")
  [ "$deactivating" != 0 ] || deactivating=$(stopping_logged_at)
  unit_stamp deactivating "$deactivating" | grep '^deactivating'
}

# stopping_logged_at: prints the monotonic time in microseconds at which systemd last logged "Stopping" for the unit.
# systemd unloads a stopped unit that is not enabled, so that only the journal still has this time.
stopping_logged_at() {
  monotonic=0 received=0 sent=
  unparsed=$(journalctl --boot _PID=1 UNIT="$unit" MESSAGE_ID=de5b426a63be47a7b6ac3eaac82e2f6f --lines=1 --output=export --quiet 2>/dev/null)
  while next_line '='; do
    case $key in
      __MONOTONIC_TIMESTAMP) monotonic=$line_value ;;
      __REALTIME_TIMESTAMP) received=$line_value ;;
      _SOURCE_REALTIME_TIMESTAMP) sent=$line_value ;;
    esac
  done
  [ -z "$sent" ] || echo "$((monotonic - (received - sent)))"
}
