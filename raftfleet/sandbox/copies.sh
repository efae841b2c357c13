# Builds the root file system of a rootless sandbox host. Sourced by build.sh, with the host's tmpfs as the working
# directory.
#
# A user namespace cannot mount an overlay of /. The machine's files also have an unmapped owner there, so even the
# host's root cannot modify them or create files next to them. Binaries and libraries are therefore bind-mounted
# read-only, /etc is copied, and /var and the other directories start empty.
cp -R --no-dereference --preserve=mode,timestamps,links /etc . 2>/dev/null || : # skip unreadable files
rm -rf etc/nologin etc/ssh/sshrc etc/ssh/ssh_host_*
for top in bin lib lib32 lib64 libx32 sbin usr; do
    if [ -L "/$top" ]; then
        cp -a "/$top" .
    elif [ -d "/$top" ]; then
        mkdir "$top"
        mount --rbind "/$top" "$top"
        mount -o remount,bind,ro "$top"
    fi
done
mkdir -p var/cache var/lib var/log var/mail var/opt var/spool
ln -s /run var/run
ln -s /run/lock var/lock
cp -a "$directory/seed/." .
for device in null zero full random urandom tty; do
    : >"dev/$device"
    mount --bind "/dev/$device" "dev/$device"
done
