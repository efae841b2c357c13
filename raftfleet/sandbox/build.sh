#!/bin/sh
# Sets up a sandbox host inside new namespaces. Runs as PID 1 there.
#
#   build.sh DIRECTORY NAME DISK_MB INIT ADDRESS/PREFIX...
#
# INIT is plain (serve.sh becomes PID 1) or systemd. DIRECTORY contains seed/ (this host's files) and disk/ (an empty
# mount point). Its parent contains tree.sh, which builds the root file system, and that script's inputs. All mounts are
# made in the host's own mount namespace. They are invisible to the machine and disappear with the host's last process.
set -eu
umask 022
directory=$1 name=$2 disk_mb=$3 init=$4
shift 4

# /proc is still the machine's, so this prints our PID in the machine's PID namespace.
read -r pid _ </proc/self/stat
echo "$pid"
exec >&2

# The creating process sends "go" after it has recorded the PID and attached our veth interface. EOF means that it died.
# Nothing has been created yet, so we can simply exit.
read -r word || exit 1
[ "$word" = go ]
exec </dev/null

# Everything that the host writes goes to a tmpfs of a fixed size.
mount -t tmpfs -o "size=${disk_mb}m,mode=0755" raftfleet "$directory/disk"
cd "$directory/disk"
. "$directory/../tree.sh"

mount -t proc proc proc
mount -t sysfs -o ro,nosuid,nodev,noexec sysfs sys
mount -t tmpfs -o size=32m,mode=0755,nosuid,nodev tmpfs run
mount -t tmpfs -o size=64m,mode=1777,nosuid,nodev tmpfs dev/shm
mount -t devpts -o newinstance,ptmxmode=0666,mode=0620,gid=5 devpts dev/pts
mkdir run/sshd run/lock
[ "$init" = plain ] || . "$directory/../init.sh"

# Only the network sysctls are namespaced. Make the rest read-only, or the host could change the machine's settings.
hostname "$name"
mount --bind proc/sys proc/sys
mount --bind proc/sys/net proc/sys/net
mount -o remount,bind,ro proc/sys
if [ -e proc/sysrq-trigger ]; then
    mount --bind proc/sysrq-trigger proc/sysrq-trigger
    mount -o remount,bind,ro proc/sysrq-trigger
fi

# Retry a lost ARP request after 30 ms instead of one second.
echo 30 >proc/sys/net/ipv4/neigh/eth0/retrans_time_ms
{
    echo "link set lo up"
    # Without nodad, duplicate address detection makes an IPv6 address unusable for a second.
    for address; do
        case $address in
        *:*) echo "addr add $address dev eth0 nodad" ;;
        *) echo "addr add $address dev eth0" ;;
        esac
    done
    echo "link set eth0 up"
} >run/network
ip -batch run/network

pivot_root . mnt
cd /
umount -l /mnt

# Drop the capabilities to set the wall clock (which is not namespaced), load modules, create device nodes and reboot.
# PID 1 must drop them too, or another process could regain them by tracing it.
dropped=-sys_time,-sys_boot,-sys_module,-sys_rawio,-mknod,-syslog
dropped=$dropped,-mac_admin,-mac_override,-wake_alarm
if [ "$init" = systemd ]; then
    # As on a real machine, propagate mounts and unmounts to units with a private mount namespace (PrivateTmp=).
    mount --make-rshared /
    # This variable makes systemd run in container mode and leave the hardware alone.
    export container=raftfleet
    set -- /lib/systemd/systemd --system --show-status=false --log-level=notice
    # In a container, systemd reads kernel options from its own command line. These two are needed only with cgroup v1.
    [ -e /sys/fs/cgroup/cgroup.controllers ] ||
        set -- "$@" systemd.unified_cgroup_hierarchy=0 systemd.legacy_systemd_cgroup_controller=1
    # For reboot.sh.
    mkdir /etc/raftfleet-boot
    cp /run/network /etc/raftfleet-boot
    findmnt --raw --noheadings --output TARGET >/etc/raftfleet-boot/mounts
    echo "exec env -i PATH=$PATH LC_ALL=C container=raftfleet RAFTFLEET_SANDBOX=$RAFTFLEET_SANDBOX $* >>/dev/console 2>&1" >/etc/raftfleet-boot/init
else
    set -- /bin/sh /etc/raftfleet-host
fi
rm /run/network
exec setpriv --bounding-set="$dropped" --inh-caps="$dropped" "$@"
