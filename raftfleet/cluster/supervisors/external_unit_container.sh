# The unit $unit runs the container $container, and may create it anew at every start. These functions follow those
# of the container and of the unit. The unit starts and stops the node; the node's process is the container's.

update_record() {
  record_container
  [ -z "$life_pid" ] || return 0
  [ "$number" != 0 ] && [ ! -f "$state/exit-$number" ] && ! is_alive "$state/life-$number" || return 0
  life_pid=
  # The container has been removed. The unit's process passes on its exit status, but ends later.
  read_unit_state
  [ "$main" = 0 ] && [ "$code" = 1 ] && ! container_says || return 0
  read -r uptime _ </proc/uptime
  printf '%s\n' "counter $number" "status $status" "uptime $uptime" "at 0 $uptime" | put "exit-$number"
}

can_start() {
  can_start_unit || return 1
  [ -s "$state/container.json" ] || container_exists
}

# The settings of a container that is removed when it stops are kept for `raftfleet heal`.
can_stop() {
  container_exists || return 1
  (umask 077 && as_root "$engine" container inspect "$container" | put container.json)
}

how_to_end() {
  stop_unit "$1"
  [ "$1" = 9 ] || echo "sends ${stop_signal:-TERM}"
}

planned_setup() {
  if container_says; then container_setup; else echo "container $(encoded <"$state/container.json")"; fi
}

print_supervision() { :; }
