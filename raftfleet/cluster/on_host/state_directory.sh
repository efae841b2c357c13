# Locates the records on this host. Input: $cluster, $node, $own_uid and $root (empty for the default).
# Output: $root, $state (the records of this node) and $lock (those of the cluster lock).
# Records include scripts that are run later, so no other user is allowed to own their directory.

# has_local_home: tests whether the home directory is writable, and is not shared with other hosts or mounted only
# during a login. lock.sh caches a positive result ($home_is_local) until the next boot.
has_local_home() {
  [ -d "$HOME" ] && [ -w "$HOME" ] && [ -O "$HOME" ] || return 1
  read -r boot </proc/sys/kernel/random/boot_id
  { read -r home_boot <"$HOME/.raftfleet/local" && [ "$home_boot" = "$boot" ]; } 2>/dev/null && return 0
  set -- $(findmnt --raw --noheadings --output FSTYPE,FSROOT,TARGET --target "$HOME" 2>/dev/null)
  while [ $# -gt 3 ]; do shift 3; done # the last mount covers the earlier ones
  case $1:$2:$3 in
    nfs*) return 1 ;;
    *:/) ;;
    ext?:/:* | xfs:/:* | zfs:/:* | btrfs:*) ! [ "$3" -ef "$HOME" ] || return 1 ;;
    *) return 1 ;;
  esac
  home_is_local=yes
}

# find_temporary_root TEST: sets $root to this user's directory in the first temporary directory where TEST succeeds.
find_temporary_root() {
  for root in "/var/tmp/raftfleet-$own_uid" "/tmp/raftfleet-$own_uid"; do
    "$1" && [ -O "$root" ] && [ ! -L "$root" ] && [ -w "$root" ] && return 0
  done
  return 1
}
root_has_locks() { [ -d "$root/locks" ]; }
create_root() { [ -d "$root" ] || mkdir -m 700 "$root" 2>/dev/null || [ -d "$root" ]; }

# find_state_in_home: keeps using the node's records in the home directory, if a run has changed the node from there.
# Releases up to 1.3 used every home directory.
find_state_in_home() {
  set -- "$root/clusters/$cluster/$node"/armed/*
  [ ! -f "$1" ] || return 0 # an active fault can block access to a network file system
  set -- "$HOME/.raftfleet/clusters/$cluster/$node"
  [ -O "$HOME/.raftfleet" ] && [ -O "$1" ] && [ -w "$1" ] || return 0
  if [ -f "$1/deadman" ] || [ -f "$1/waiter" ] || [ -f "$1/removed" ]; then state=$1; fi
}

state= home_is_local=
if [ -n "$root" ]; then :
elif { [ -w /run ] && root=/run/raftfleet; } || { [ -w /var/lib ] && root=/var/lib/raftfleet; }; then
  # In some containers, every user can write to /run.
  [ ! -e $root ] || [ -O $root ] || { echo "$root is owned by another user: remove it, or log in as its owner" >&2; exit 1; }
elif find_temporary_root root_has_locks || { ! has_local_home && find_temporary_root create_root; }; then
  find_state_in_home
else root=$HOME/.raftfleet
fi
state=${state:-$root/clusters/$cluster/$node}
lock=$root/locks/$cluster
