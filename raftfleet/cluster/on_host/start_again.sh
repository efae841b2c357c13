# Starts a node again that a run stopped for a while, unless somebody has, or the run also removed it from its cluster. In:
# $stopped, the number of the process; $start_script (start.sh) and what that needs.
# Status 1: it does not run yet, or has not ended yet.
# include unit.sh
count
if [ "$counter" = "$stopped" ] && [ ! -f "$home/config/removed" ]; then
  lives "$state/life-$counter" || (
    [ -z "$home" ] || exec <"$state/waiter"
    eval "$start_script"
  ) >/dev/null
  count
  [ "$counter" != "$stopped" ] || exit 1
fi
if lives "$state/life-$counter"; then
  start_dependents >/dev/null
  confirm_dependents 1000 >/dev/null || exit 0 # the record stays for `raftfleet heal`
fi
rm -f "$state/undo"
