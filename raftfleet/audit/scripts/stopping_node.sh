# Describes a node that is stopping: its processes, the running `ExecStop=` command, its disk writes, temporary files and TCP sockets.
# A control group also has the processes that have left their parent, but is used only if $supervisor gives the node its own.
[ -r "/proc/${node_pid:-none}/stat" ] || exit 1
echo "main $node_pid"
members=$node_pid
group=$(grep -m 1 -E '^(0:|[0-9]+:name=systemd):/.' "/proc/$node_pid/cgroup")
case $supervisor in systemd | container | pod)
  [ -z "$group" ] || members=$(grep -lsxF -- "$group" /proc/[0-9]*/cgroup | cut -d / -f 3) ;;
esac
case $supervisor:$group in systemd:*.service)
  echo "control $(systemctl show --property=ControlPID --value -- "${group##*/}")" ;;
esac

seen=' ' count=0
describe() {
  for pid; do
    case $seen in *" $pid "*) continue ;; esac
    [ "$((count += 1))" -le 200 ] && read -r stat <"/proc/$pid/stat" || continue
    seen="$seen$pid " name=${stat#*(} stat=${stat##*) }
    printf 'process %s %s (%s) %s\n' "$pid" "${stat%% *}" "${name%)*}" "$(tr '\0\n' '  ' <"/proc/$pid/cmdline")"
    # shellcheck disable=SC2046
    describe $(cat "/proc/$pid"/task/*/children)
  done
}
describe "$node_pid" $members 2>/dev/null
# A thread in fsync is in the state D, and its writes were counted when it made the pages dirty.
for pid in $seen; do
  grep -qs '^State:.D' "/proc/$pid"/task/*/status || continue
  awk '/^(Dirty|Writeback):/ { kilobytes += $2 } END { printf "unwritten %.0f\n", kilobytes }' /proc/meminfo
  break
done
grep -s '^write_bytes:' "/proc/$node_pid/io"
find "/proc/$node_pid/fd" -lname '*/temp-*' -printf 'file %l\n' 2>/dev/null
cat "/proc/$node_pid/net/tcp" "/proc/$node_pid/net/tcp6" 2>/dev/null | awk '$4 == "01" && n++ < 2000 { print "connection", $2, $3 } $4 == "0A" { print "listening", $2 }'
