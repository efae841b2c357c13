#!/bin/sh
# Replaces systemd-shutdown in a sandbox host. systemd executes it as PID 1 after it has stopped all units, with "reboot",
# "poweroff" or "halt" as the first argument. It never calls the kernel's reboot: it discards what a reboot would discard,
# and executes systemd again. build.sh has saved the state of the first boot in /etc/raftfleet-boot.
[ "$$" = 1 ] && [ "$1" = reboot ] || exit 0
PATH=/usr/sbin:/usr/bin:/sbin:/bin saved=/etc/raftfleet-boot
exec </dev/null >/dev/null 2>&1
cd / || exit

# Waiting for a child also reaps the killed processes.
while kill -KILL -1; do sleep 0.02; done

mount_points() { findmnt --raw --noheadings --output TARGET; }
mount_points | grep -vxFf "$saved/mounts" | sort -r | while read -r point; do
    umount --lazy -- "$(env printf %b "$point")"
done
find /run /dev/shm -xdev -mindepth 1 -delete
mkdir /run/sshd /run/lock
find /sys/fs/cgroup -mindepth 2 -depth -type d -exec rmdir {} +

nft flush ruleset
ip address flush dev eth0 scope global
ip address flush dev lo scope global
ip -force -batch "$saved/network"

exec sh "$saved/init"
