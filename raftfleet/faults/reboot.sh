# Reboots the host through systemd, with the units' own shutdown order and stop timeouts.
# Inputs: those of at_moment.sh, $controller (the controller's boot ID), $controller_pids (its PID namespace) and $delay
# (the seconds for which the host stays down).

# Any other host on the controller's kernel could be the controller's machine, or a container around the controller.
is_other_sandbox_host() {
  grep -qsx raftfleet /run/systemd/container && [ -d /etc/raftfleet-boot ] && [ "$boot/$(readlink /proc/self/ns/pid)" != "$controller_pids" ]
}

fault_check() {
  now
  if [ "$boot" = "$controller" ] && ! is_other_sandbox_host; then echo "missing a machine of its own: raftfleet runs on it, too"
  elif ! [ -d /run/systemd/system ]; then echo "missing systemd, which is needed for an orderly reboot"
  elif [ "$(id -u)" != 0 ]; then echo "missing root privileges, which are needed for a reboot: log in as root, or set ansible_become and let sudo permit all commands"
  fi
}

# The delay is the stop command of a transient unit that stops after all services, so the reboot leaves nothing behind.
fault_inject() {
  seconds=$(until_moment) || { echo "$seconds"; return 1; }
  [ "$delay" = 0 ] || systemd-run --quiet --description="raftfleet: stay down for $delay s" --remain-after-exit \
    --property=DefaultDependencies=no --property="Before=sysinit.target shutdown.target" --property=Conflicts=shutdown.target \
    --property=ExecStop="$(command -v sleep) $delay" --property=TimeoutStopSec=$((delay + 10)) true || return 1
  systemd-run --quiet --collect --description="raftfleet: reboot" sh -c "sleep $seconds; exec systemctl reboot"
}
