# Starts the dependents that stopped with a node, waits up to $wait hundredths of a second, and prints their state.
# "$@" are further units to start. While the node is down nothing is started, because that would start the node too.
# include unit.sh
record_dependents "$@"
count
if is_alive "$state/life-$counter"; then
  start_dependents
  ! confirm_dependents "$wait" || rm -f "$state/undo"
else
  echo node_down
  confirm_dependents 0
fi
exit 0
