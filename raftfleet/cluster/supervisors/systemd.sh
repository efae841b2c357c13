# systemd runs the node: $unit is its unit, $mark the line that marks it as raftfleet's.
can_start() {
  [ -d /run/systemd/system ] || { echo "refused raft_service_manager is systemd, but its host does not run systemd"; return 1; }
  [ "$(id -u)" = 0 ] || { echo "refused starting a systemd unit requires root: set ansible_become: true"; return 1; }
  grep -qxF -e "$mark" "/etc/systemd/system/$unit" 2>/dev/null ||
    { echo "refused raftfleet has not deployed the unit $unit on its host: deploy the node first"; return 1; }
}

start_process() {
  reset_start_limit "$unit" # a drop-in may set one
  systemctl start -- "$unit" </dev/null >/dev/null 2>"$state/start.err" 7>&- 9>&-
  :
}

# systemd leaves no record of a start that it rejected.
start_rejected() {
  case $(systemctl show --property=ActiveState --value -- "$unit") in inactive | failed) ;; *) false ;; esac
}

explain() {
  if [ -f "$state/exit-$counter" ]; then
    echo "refused $unit exited immediately: $(tail -n 3 "$console" | tr '\n' ' ')"
  else
    start_error=$(tr '\n' ' ' <"$state/start.err")
    echo "refused systemd did not start $unit: ${start_error:-a condition of the unit is not met}"
    echo "hint check its conditions and drop-ins: systemctl cat $unit"
  fi
}
