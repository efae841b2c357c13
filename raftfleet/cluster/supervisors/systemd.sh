# systemd runs the node: $unit is its unit, $mark the line that marks it as raftfleet's.
can_start() {
  [ -d /run/systemd/system ] || { echo "refused its host is not run by systemd, as raft_service_manager says"; return 1; }
  [ "$(id -u)" = 0 ] || { echo "refused only root starts units of systemd: ansible_become: true"; return 1; }
  grep -qxF -e "$mark" "/etc/systemd/system/$unit" 2>/dev/null ||
    { echo "refused there is no unit $unit of ours on its host: deploy it"; return 1; }
}

start_process() {
  reset_start_limit "$unit" # a drop-in may set one
  systemctl start -- "$unit" </dev/null >/dev/null 2>"$state/start.err" 7>&- 9>&-
  :
}

# systemd leaves no record of a start that it rejected.
turned_away() {
  case $(systemctl show --property=ActiveState --value -- "$unit") in inactive | failed) ;; *) false ;; esac
}

explain() {
  if [ -f "$state/exit-$counter" ]; then
    echo "refused $unit ended at once: $(tail -n 3 "$console" | tr '\n' ' ')"
  else
    said=$(tr '\n' ' ' <"$state/start.err")
    echo "refused systemd did not start $unit: ${said:-a condition of the unit is not met}"
    echo "hint check its conditions and drop-ins: systemctl cat $unit"
  fi
}
