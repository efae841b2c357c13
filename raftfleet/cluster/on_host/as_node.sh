# Functions for looking at a host as the node's process does. They change nothing.
# include node_pid.sh
[ -z "$life_pid" ] || life_pid=$(behind "$life_pid")
node_user=
[ -z "$life_pid" ] || node_user=$(stat -c %U "/proc/$life_pid")
if [ "${node_user:-root}" = root ] && [ -n "$life_pid" ]; then # root owns the directory of a process that changed its user
  node_user=$(id -un "$(awk '/^Uid:/ {print $3}' "/proc/$life_pid/status")" 2>/dev/null)
fi
[ -n "$node_user" ] || [ -z "$node_unit" ] || node_user=$(systemctl show --property=User --value -- "$node_unit")
node_user=${node_user:-root}
{ [ -n "$life_pid" ] && cd "/proc/$life_pid/cwd"; } 2>/dev/null || cd /

# as_node COMMAND...: runs a command as the node's user. `can_be_node` tests whether that is permitted.
as_node() {
  if [ "$(id -un)" = "$node_user" ]; then "$@"
  elif [ "$(id -u)" = 0 ]; then setpriv --reuid "$node_user" --regid "$(id -g "$node_user")" --init-groups -- "$@"
  else sudo -n -u "$node_user" -- "$@"
  fi
}
can_be_node() {
  [ "$(id -un)" = "$node_user" ] || [ "$(id -u)" = 0 ] || { [ -n "$sudo" ] && as_node sh -c : 2>/dev/null; }
}
