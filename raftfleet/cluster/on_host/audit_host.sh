# Prints how a node returns after a crash or reboot, and the disks of its data directories "$@". It changes nothing.
# include unit.sh
# include data_disks.sh
# include as_node.sh
now
echo "machine $boot $(readlink /proc/self/ns/pid) $(readlink /proc/self/ns/net)"
echo "user $node_user"
[ -z "$life_pid" ] || echo "running yes"

# starts_at_boot UNIT DEPTH: tests whether the default target pulls in a unit, directly or through other units.
# `systemctl is-enabled` alone also succeeds for aliases, static units and units that are enabled only until a reboot.
starts_at_boot() {
  case $1 in "$default_target" | multi-user.target | basic.target | sysinit.target | timers.target) return 0 ;; esac
  [ "$2" -lt 6 ] || return 1
  case $(systemctl is-enabled -- "$1" 2>/dev/null) in masked* | transient | *-runtime) return 1 ;; esac
  for parent in $(related_units WantedBy,RequiredBy,BoundBy,UpheldBy,TriggeredBy "$1"); do
    ! (starts_at_boot "$parent" $(($2 + 1))) || return 0
  done
  return 1
}
if [ -n "$node_unit" ]; then
  unit_id=$(unit_property Id "$node_unit")
  default_target=$(systemctl get-default)
  echo "unit $unit_id"
  echo "unit_state $(systemctl is-enabled -- "$unit_id" 2>/dev/null)"
  ! starts_at_boot "$unit_id" 0 || echo "starts_at_boot yes"
  echo "restart $(unit_property Restart "$unit_id")"
  echo "restart_delay $(unit_seconds RestartUSec "$unit_id")"
fi

for directory; do
  path=$(nearest_accessible "$(on_host "$directory" </dev/null)")
  echo "disk $(df --block-size=1 --output=size,avail,fstype,source,target -- "$path" | tail -n 1)"
done
