# Identifies the host's current boot. A container keeps its kernel's boot ID when it reboots, so the time at which systemd
# started is printed too, in microseconds. With $precise, `at` is that time on the boot clock.
# include ../supervisors/unit_stamp.sh
now
echo "kernel $boot"
userspace=$(systemctl show --property=UserspaceTimestampMonotonic --value 2>/dev/null)
echo "userspace $userspace"
[ -z "$precise" ] || [ -z "$userspace" ] || unit_stamp at "$userspace"
exit 0
