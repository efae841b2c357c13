# For every node that others deployed.

# as_root COMMAND...: runs it by sudo where the inventory says ansible_become and we are not root.
as_root() { $sudo "$@"; }
sudo=
[ -z "$by_sudo" ] || [ "$(id -u)" = 0 ] || sudo='sudo -n '

# with_right RIGHT COMMAND...: runs it as ourselves, with one right of root's: net_admin (to change the host's network),
# sys_nice (to go before other processes), or none.
with_right() {
  right=$1
  shift
  if [ -n "$sudo" ] && [ -n "$right" ]; then eval "$sudo$by_right" '"$@"'; else "$@"; fi
}

put() { (umask 077 && mkdir -p "$state") && cat >"$state/$1.part" && mv -f "$state/$1.part" "$state/$1"; }

# latest: the number of the latest process in $number.
latest() {
  number=0
  { read -r number <"$state/counter"; } 2>/dev/null
}

# record_life PID START: writes the record of a process, unless it is the latest one already.
record_life() {
  latest
  ! { grep -qx "pid $1" "$state/life-$number" && grep -qx "start $2" "$state/life-$number"; } 2>/dev/null || return 0
  number=$((number + 1)) old=$((number - 32))
  read -r boot </proc/sys/kernel/random/boot_id
  ignored=$(cat "/proc/$1/status" 2>/dev/null)
  ignored=${ignored#*SigIgn:?}
  put "life-$number" <<END
counter $number
pid $1
start $2
boot $boot
sigign ${ignored%%[!0-9a-f]*}
console 0
END
  echo "$number" | put counter
  rm -f -- "$state/life-$old" "$state/exit-$old"
}

# start_time PID: when it began, as the kernel says it; nothing if it has ended.
start_time() {
  { read -r stat <"/proc/$1/stat"; } 2>/dev/null || return 1
  set -- ${stat##*) }
  case $1 in Z | X) return 1 ;; esac
  echo "${20}"
}

# Nobody but us starts what we stopped: see the functions of each kind.
hold_down() { :; }
can_start() { :; }

# can_read_output: whether we may read what the node prints.
can_read_output() { :; }

# known_names: `known NAME` for each that the inventory could have meant instead of one that does not exist.
known_names() { :; }

# behind PID: the process that a supervisor's own one only waits for, else PID.
behind() { echo "$1"; }

# read_file PATH: a configuration file of the node, as the node sees it.
read_file() {
  if [ -r "$1" ]; then cat -- "$1"; else as_root cat -- "$1"; fi
}
