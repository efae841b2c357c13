# The beginning of every script: the folder of this node's records, and functions to identify a process.
# In: $cluster, $node, $root (empty for the default). Only the user who started the nodes can read the records.
# Nothing here starts another process, because the host may be busy.
if [ -n "$root" ]; then :
elif [ -w /run ]; then root=/run/raftfleet
elif [ -w /var/lib ]; then root=/var/lib/raftfleet
else root=$HOME/.raftfleet
fi
state=$root/clusters/$cluster/$node
lock=$root/locks/$cluster

# now: the host's boot clock in $now, in hundredths of a second, and which boot it is in $boot.
now() {
  read -r now _ </proc/uptime
  now=${now%.*}${now#*.}
  read -r boot </proc/sys/kernel/random/boot_id
}

# recorded: what the cluster lock's record on this host says, in $its_...
recorded() {
  its_token= its_epoch=0 its_boot= its_holds=0 its_acts=0 its_ttl=0 its_run=
  [ -f "$lock/held" ] || return 0
  while read -r key said; do
    case $key in
      token) its_token=$said ;;
      epoch) its_epoch=$said ;;
      boot) its_boot=$said ;;
      holds) its_holds=$said ;;
      acts) its_acts=$said ;;
      ttl) its_ttl=$said ;;
      run) its_run=$said ;;
    esac
  done <"$lock/held"
}

# same_process PID START: whether it runs, and is not another process with a reused pid.
# A zombie counts as ended.
same_process() {
  { read -r stat <"/proc/$1/stat"; } 2>/dev/null || return 1
  set -- "$1" "$2" ${stat##*) }
  [ "${22}" = "$2" ] || return 1
  case $3 in Z | X) return 1 ;; esac
}

# within HUNDREDTHS COMMAND...: runs it every 10 ms until it succeeds, once at least; fails when that takes longer.
within() {
  now
  limit=$((now + $1))
  shift
  until "$@"; do
    now
    [ "$now" -lt "$limit" ] || return 1
    sleep 0.01
  done
}

# ended: whether the end of process $counter is on record; it may take a moment, $exit_wait hundredths at most.
ended() {
  update_record
  [ -f "$state/exit-$counter" ]
}
exit_wait=300

# Defaults; a supervisor that does not write these records itself defines its own (cluster/supervisors/).
update_record() { :; }
hold_down() { [ ! -d "$state" ] || : >"$state/hold"; }
held_down() { :; }
how_to_end() { :; }
can_stop() { :; }
as_root() { "$@"; }
with_right() { shift; "$@"; }
on_host() { echo "$1"; }
asked_at() { :; }
print_supervision() { :; }

# count: the number of the latest process in $counter, 0 when there was none.
count() {
  update_record
  counter=0
  { read -r counter <"$state/counter"; } 2>/dev/null
}

# print_record PREFIX FILE: prints a record, line by line.
print_record() {
  [ -f "$2" ] || return 0
  while read -r key said; do echo "$1.$key $said"; done <"$2"
}

# lives LIFE: whether the process of a record runs; its number is in $life_pid then, its start in $life_start.
# No process from before a reboot does.
lives() {
  life_pid=0 life_start= life_boot=
  [ -f "$1" ] || return 1
  while read -r key said; do
    case $key in
      pid) life_pid=$said ;;
      start) life_start=$said ;;
      boot) life_boot=$said ;;
    esac
  done <"$1"
  read -r boot </proc/sys/kernel/random/boot_id
  [ "$life_boot" = "$boot" ] || return 1
  same_process "$life_pid" "$life_start"
}

# arm NAME: keeps $undo_script, by which the deadman ($deadman) or `raftfleet heal` undoes a fault; nothing if it is empty.
# The deadman must outlive our login, whose processes some hosts end (KillUserProcesses=), so systemd runs it where it may.
# Its reference to the node's unit also keeps systemd from forgetting how a unit ended that is not enabled.
arm() {
  [ -n "$undo_script" ] || return 0
  (umask 077 && mkdir -p "$state/armed") || return 1
  now
  part=$state/$$.part # several faults may be armed at the same time
  printf '%s\n' "# boot $boot" "$undo_script" >"$part" && mv -f "$part" "$state/armed/$1" || return 1
  printf '%s\n' "$deadman" >"$part" && mv -f "$part" "$state/deadman" || return 1
  if [ "$(id -u)" = 0 ] && [ -d /run/systemd/system ] && command -v systemd-run >/dev/null; then
    systemd-run --quiet --collect --property=KillMode=process --description="raftfleet: undo what was done to $node if nobody else does" \
      ${unit:+--property=After="$unit"} sh "$state/deadman" && return
  fi
  setsid -f sh "$state/deadman" </dev/null >/dev/null 2>&1 7>&- 9>&-
}
