# The keeper: PID 1 in the namespaces of a rootless sandbox. When it exits, the kernel kills every process inside and
# removes the bridge, the veth interfaces and all mounts.
#
# It waits for a child of its own, which also makes the shell reap orphaned processes.
set -eu
mount -t sysfs sysfs /sys
ip link set lo up
echo ready
exec </dev/null >/dev/null 2>&1
while :; do
    sleep infinity &
    wait "$!"
done
