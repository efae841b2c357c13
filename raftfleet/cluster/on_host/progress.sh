# Prints how much data a node stores, and which data files, connections and helper processes it is working with. It changes nothing.
# Input: "$@" are the node's data directories, as the node sees them. $helpers lists names of processes.
# Output: `now`; `process PID`; `size KILOBYTES`; `helper NAME PID BYTES`, with the bytes that it has read and written;
# `disk PID BYTES`, with the bytes that each process has read from disk; `sudo refused`, after which the caller sets $without_root;
# `received INODE BYTES` for the busiest TCP connections; and
# for each open data file `length FD BYTES MTIME`, `path FD PATH`, `fdinfo FD:pos: BYTES` and `fdinfo FD:flags: OCTAL`.
# include as_node.sh
inspect='
root=$1 pid=$2 helpers=$3
shift 3
family() { for member; do echo "$member"; family $(cat /proc/"$member"/task/*/children); done; }
pids=$(family $pid) size=0
for directory; do
  # A postmaster is no child of Patroni, but it works in the data directory.
  [ -n "$root" ] || directory=$(readlink -f -- "$directory")
  pids="$pids $(find /proc/[0-9]*/cwd -maxdepth 0 -lname "$directory" | cut -d / -f 3)"
  kilobytes=$(nice du -sk -- "$root$directory/" | cut -f 1)
  size=$((size + ${kilobytes:-0}))
done
echo "size $size"
cd /proc || exit
for member in $(printf "%s\n" $pids | sort -un); do
  read -r name <"$member/comm" || continue
  case " $helpers " in *" $name "*)
    { read -r _ read && read -r _ written; } <"$member/io" && echo "helper $name $member $((read + written))" ;;
  esac
  descriptors="$descriptors $member/fd" counters="$counters $member/io"
done
[ -n "$descriptors" ] || exit 0
grep -H "^read_bytes:" $counters | sed "s/^/disk /; s,/io:read_bytes:,,"
{ find $descriptors -lname "socket:*" -printf "%l\n"; ${root:+nsenter -n -t "$pid"} ss -tien state established; } |
  grep -oE "^socket:.[0-9]+| ino:[0-9]+|bytes_received:[0-9]+" | tr -d "[" | awk -F : "
    /^socket/ {owned[\$2]} /^ ino/ {inode = \$2} /^bytes/ && (inode in owned) {print \"received\", inode, \$2}" |
  sort -k 3nr | head -n 64
for directory; do
  [ -n "$root" ] || directory=$(readlink -f -- "$directory")
  files=$(find $descriptors -lname "$directory/*" -xtype f)
  [ -n "$files" ] || continue
  printf "%s\n" $files | xargs stat -L -c "length %n %s %Y"
  find $files -printf "path %p %l\n"
  printf "%s\n" $files | sed s/fd/fdinfo/ | xargs grep -HE "^(pos|flags):" | sed "s/^/fdinfo /; s,/fdinfo/,/fd/,"
done
exit 0'
echo "now $(date +%s)"
[ -z "$life_pid" ] || echo "process $life_pid"
# A unit can recover the data in ExecStartPre=, as Galera's does.
[ -n "$life_pid" ] || [ -z "$node_unit" ] || life_pid=$(systemctl show --property=ControlPID --value -- "$node_unit" | grep -vx 0)
cd /
# Only root can inspect a process with capabilities, such as MariaDB's CAP_IPC_LOCK, which its helpers inherit.
set -- "$node_root" "$life_pid" "$helpers" "$@"
inspect_as_root() {
  [ -n "$sudo" ] && [ -z "$without_root" ] && sudo -n -l /bin/sh -c : >/dev/null || return
  # `sudo -l` also succeeds for a command that needs a password, if another rule has NOPASSWD.
  sudo -n /bin/sh -c "$inspect" sh "$@" || { echo "sudo refused" && return 1; }
}
if [ "$login_uid" = 0 ]; then sh -c "$inspect" sh "$@"
elif inspect_as_root "$@"; then :
elif can_be_node; then as_node "$inspect" "$@"
else sh -c "$inspect" sh "$@"
fi 2>/dev/null
exit 0
