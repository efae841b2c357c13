# Prints how a node's supervisor would react to a fault. It changes nothing.
# include unit.sh
now
echo "machine $boot $(readlink /proc/self/ns/pid)"
print_supervision
[ -n "$node_unit" ] && [ "$(unit_property LoadState "$node_unit")" = loaded ] || exit 0
echo "unit $(unit_property Id "$node_unit")"
echo "watchdog $(unit_seconds WatchdogUSec "$node_unit")"
echo "burst $(unit_property StartLimitBurst "$node_unit")"
echo "interval $(unit_seconds StartLimitIntervalUSec "$node_unit")"
find_dependents
for name in $dependents; do printf '%s\n' "dependent $name"; done
for name in $bound; do printf '%s\n' "bound $name"; done
if [ -n "$stops_by_unit" ]; then can_restart $dependents; else can_restart $bound; fi
exit 0
