# Keeps root from running the files of a deployed node if another user can change them.
# In: $home, which is empty for an externally managed node, and $node_unit.
# include trust.sh

# root_can_trust PATH...: fails, and prints the reason, if this script runs as root and another user can change a PATH.
root_can_trust() {
  [ "$own_uid" = 0 ] || return 0
  untrusted=$(check_trust 0 "$@") && return
  printf '%s\n' "refused ${untrusted#untrusted }" \
    "hint make that path writable only by root, or deploy the node as the user that owns $home"
  return 1
}

# can_run_deployed_code: checks the files that a start of the node runs. It needs unit.sh.
can_run_deployed_code() {
  [ -n "$home" ] || return 0
  # A drop-in can run the unit as another user.
  [ -z "$node_unit" ] || case $(unit_property User "$node_unit") in '' | root | 0) ;; *) return 0 ;; esac
  root_can_trust "$home/bin" "$home/config/start.sh" "$home/config/unit.sh" "$home/config/unit.env"
}
