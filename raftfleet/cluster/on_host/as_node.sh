# Functions for looking at a host as the node's process does. They change nothing.
# Out: $node_uid; $node_root, the prefix of the node's paths on the host, which is empty outside containers.
# include node_pid.sh
[ -z "$life_pid" ] || [ -z "$container" ] || life_pid=$(behind "$life_pid")
node_user= node_root= login_uid=$own_uid
if [ -n "$life_pid" ]; then
  while read -r key first second others; do
    case $key in
      Uid:) node_uid=$second ;;
      Gid:) node_groups=$second ;;
      Groups:) for group in $first $second $others; do node_groups=$node_groups,$group; done; break ;;
    esac
  done <"/proc/$life_pid/status"
else
  [ -z "$node_unit" ] || node_user=$(systemctl show --property=User --value -- "$node_unit")
  [ -z "$node_owner" ] || node_user=$(id -un "$node_owner" 2>/dev/null) || node_user=$node_owner
  node_user=${node_user:-root}
  node_uid=$(id -u "$node_user" 2>/dev/null)
  node_groups=$(id -G "$node_user" 2>/dev/null | tr ' ' ,)
fi
[ -z "$container$manifest" ] || node_root=/proc/${life_pid:-none}/root
enter_folder

# print_node_user KEY: prints the key, followed by the name of the node's user.
print_node_user() {
  [ -n "$node_user" ] || node_user=$(id -un "$node_uid" 2>/dev/null) || node_user=$node_uid
  echo "$1 $node_user"
}

# as_node SCRIPT ARGUMENTS...: runs shell code as the node's user, with the arguments as $1 and so on.
as_node() {
  # `env -i` and sudo remove the variables that the transport has set.
  node_script='export LC_ALL="$1"; [ ! -x "$2" ] || export RAFTFLEET_PYTHON="$2"; shift 2; '$1
  shift
  set -- /bin/sh -c "$node_script" sh "$LC_ALL" "$RAFTFLEET_PYTHON" "$@"
  if [ "$login_uid" = "$node_uid" ]; then "$@"
  elif [ "$login_uid" = 0 ]; then # the node's user must not read root's environment
    env -i PATH="$PATH" HOME=/nonexistent ${SUDO_UID:+"SUDO_UID=$SUDO_UID"} \
      setpriv --no-new-privs --reuid "$node_uid" --regid "${node_groups%%,*}" --groups "$node_groups" -- "$@"
  else sudo -n -u "#$node_uid" -- "$@"
  fi
}

# can_be_node: tests whether `as_node` is permitted. It only asks sudo, which would report a refused command as an incident.
can_be_node() {
  case $login_uid in "$node_uid" | 0) [ -n "$node_uid" ] ;; *)
    [ -n "$sudo" ] && sudo -n -l -u "#$node_uid" /bin/sh -c : >/dev/null 2>&1 ;;
  esac
}
