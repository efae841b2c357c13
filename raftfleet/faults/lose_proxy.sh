# Stops the unit $proxy, and keeps it down. A proxy that waits for its clients, as PgBouncer does, is killed after 2 s.
# As in a real failure, systemd also stops the units that have BindsTo= on it. The undo starts those too.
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
  systemctl stop --no-block --job-mode=ignore-dependencies -- "$proxy" || return
  within 200 is_down || systemctl kill --signal KILL -- "$proxy"
}

fault_holds() { within 1000 is_down; }

fault_interference() { is_down || echo "$proxy was started again"; }

fault_undo() {
  [ -s "$stopped" ] || return 0
  xargs systemctl start --no-block -- <"$stopped" && within 1500 systemctl is-active --quiet -- "$proxy" && rm -f "$stopped"
}
