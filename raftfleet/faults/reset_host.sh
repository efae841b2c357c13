# Resets the host through SysRq. The kernel reboots immediately, without syncing any disk.
# Inputs: $controller (the controller's boot ID), $unit (the node's systemd unit, or empty). The injection also needs
# $moment (on the boot clock).

# has_own_machine: succeeds unless this host is a container, in which case the reset would hit the surrounding machine.
# 4026531836 is the fixed inode number of the initial PID namespace.
has_own_machine() {
  [ "$(readlink /proc/self/ns/pid)" = 'pid:[4026531836]' ] &&
    [ "$(readlink /proc/self/ns/net)" = "$(readlink /proc/1/ns/net)" ]
}

fault_check() {
  now
  if [ "$boot" = "$controller" ]; then echo "missing a machine of its own: raftfleet runs on it, too"
  elif [ "$(id -u)" != 0 ]; then echo "missing root privileges, which are needed for a reset: log in as root, or set ansible_become and let sudo permit all commands"
  elif ! has_own_machine; then echo "missing a machine of its own: it is a container"
  elif ! [ -w /proc/sysrq-trigger ]; then echo "missing /proc/sysrq-trigger, which is needed for a reset"
  elif [ -z "$unit" ] || ! systemctl is-enabled --quiet -- "$unit"; then
    echo "missing a systemd unit that starts $node at boot${unit:+: systemctl enable $unit}"
  fi
}

fault_inject() {
  lacking=$(fault_check) # the host may have changed since the prerequisite check
  if [ -n "$lacking" ]; then
    echo "$lacking"
    return 1
  fi
  now
  left=$((${moment%.*}${moment#*.} / 10000 - now))
  [ "$left" -gt 0 ] || left=0
  setsid -f sh -c "sleep $((left / 100)).$(printf %02d $((left % 100))); echo b >/proc/sysrq-trigger" </dev/null >/dev/null 2>&1 7>&-
  echo "set yes"
}

fault_holds() { :; }

fault_undo() { :; }
