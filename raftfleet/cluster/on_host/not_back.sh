# Prints the state of a node's unit, and the dependent units that stopped with the node and are still down. It changes nothing.
# include unit.sh
for name in $(recorded_dependents); do
  [ "$(unit_property ActiveState "$name")" = active ] || printf '%s\n' "dependent $name"
done
[ -n "$node_unit" ] || exit 0
systemctl show --property=Id,ActiveState,SubState,Result,Restart,UnitFileState,InactiveExitTimestampMonotonic -- "$node_unit" | sed 's/=/ /'
