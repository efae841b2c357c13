# Resets the host through SysRq. The kernel reboots immediately, without syncing any disk.
# Inputs: those of at_moment.sh, and $controller (the controller's boot ID).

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
  fi
}

fault_inject() {
  seconds=$(until_moment) || { echo "$seconds"; return 1; }
  setsid -f sh -c "sleep $seconds; echo b >/proc/sysrq-trigger" </dev/null >/dev/null 2>&1 7>&-
}
