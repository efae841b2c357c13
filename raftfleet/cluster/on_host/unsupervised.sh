# Prints how the process $pid was started, so that it can be started again in the same way. It is read-only.
# include trust.sh
encoded() { base64 <"/proc/$pid/$1" | tr -d '\n'; }
field() { sed -n "s/^$1:[[:space:]]*\([0-9]*\).*/\1/p" "/proc/$pid/status"; }
echo "parent $(field PPid) $(cat "/proc/$(field PPid)/comm")"
echo "arguments $(encoded cmdline)"
echo "environment $(encoded environ)"
echo "folder $(readlink "/proc/$pid/cwd")"
echo "files $(sed -n 's/^Max open files *\([0-9]*\).*/\1/p' "/proc/$pid/limits")"
echo "umask $(field Umask)"
[ "$(field Uid)" = "$(id -u)" ] || echo "owner $(field Uid) $(field Gid)"
output=$(readlink "/proc/$pid/fd/2") && [ -f "$output" ] && echo "output $output" && check_trust "$(id -u)" "$output"
exit 0
