# Reports the watchdog devices of a node's process. It never opens a device, because opening one starts its timer.
# In: $configuration (yes: also print the node's configuration), or $device (print only the permissions of this path).
# Out: `running`, `holds PATH` for each open watchdog device, and `config BASE64` for each readable configuration file.
# With $device: `permissions MODE UID GID` and `acl` for the device, and `uid` and `groups` for the process.
without_records
count
is_alive "$state/life-$counter" || exit 0
pid=$life_pid
[ -z "$container" ] || pid=$(behind "$pid")
echo "running yes"

# The node may have its own /dev (PrivateDevices=, a container). An unprivileged login can see only that of the host.
node_root=/proc/$pid/root
[ -d "$node_root/" ] || node_root=

if [ -n "$device" ]; then
  permissions=$(stat -L -c '%a %u %g' -- "$node_root$device" 2>/dev/null) || exit 0
  echo "permissions $permissions"
  case $(ls -ldL -- "$node_root$device") in ??????????+*) echo "acl yes" ;; esac
  awk '$1 == "Uid:" { print "uid", $5 } $1 == "Gid:" { print "groups", $5 } $1 == "Groups:" { $1 = "groups"; print }' "/proc/$pid/status"
  exit 0
fi

with_children() {
  echo "$1"
  for child in $(cat "/proc/$1/task"/*/children 2>/dev/null); do with_children "$child"; done
}
for process in $(with_children "$pid"); do
  ls -l "/proc/$process/fd" 2>/dev/null | sed -n 's|.* -> \(/dev/watchdog[0-9]*\)$|holds \1|p'
done

[ -n "$configuration" ] || exit 0
path=$(tr '\0' '\n' <"/proc/$pid/cmdline" | tail -n 1)
cd "/proc/$pid/cwd" 2>/dev/null || cd /
if [ -d "$path" ]; then
  ls -d -- "$path"/*.yml "$path"/*.yaml 2>/dev/null
else
  echo "$path"
fi | while read -r file; do
  echo "config $(read_file "$file" 2>/dev/null </dev/null | base64 | tr -d '\n')"
done
exit 0
