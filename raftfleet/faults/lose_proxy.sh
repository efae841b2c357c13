# Stops the unit $proxy, after killing its main process if $kills is set.
# As in a real crash, systemd also stops the units that have BindsTo= on it. The undo starts those too.
stopped=$state/stopped-$fault

property() { systemctl show --property="$1" -- "$proxy" | cut -d = -f 2-; }
is_down() { case $(property ActiveState) in inactive | failed) ;; *) false ;; esac; }

fault_check() {
  if [ "$own_uid" != 0 ]; then
    echo "missing the privilege to stop $proxy: log in as root, or allow all commands in sudo"
  elif [ "$(property Transient)" != no ]; then
    echo "missing a unit file for $proxy, which is needed to start it again"
  else
    case " $(property BoundBy) " in *" ${node_unit:-/} "*) echo "missing a way to stop $proxy without $node_unit" ;; esac
  fi
}

fault_inject() {
  for other in "$proxy" $(property BoundBy); do
    ! systemctl is-active --quiet -- "$other" || echo "$other"
  done >"$stopped" || return
  [ -z "$kills" ] || systemctl kill --kill-who main --signal KILL -- "$proxy" || return
  systemctl stop --no-block --job-mode=ignore-dependencies -- "$proxy"
}

fault_holds() { within 1000 is_down; }

fault_interference() { is_down || echo "$proxy was started again"; }

fault_undo() {
  [ -s "$stopped" ] || return 0
  systemctl reset-failed -- "$proxy" 2>/dev/null
  xargs systemctl start -- <"$stopped" && systemctl is-active --quiet -- "$proxy" && rm -f "$stopped"
}
