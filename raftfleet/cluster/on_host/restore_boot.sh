# Restores what a reboot did not: the mount $target if it is set ($type, $source, $options), and the units "$@".
if [ -n "$target" ] && ! mountpoint -q -- "$target"; then
  error=$(mount -t "$type" -o "$options" -- "$source" "$target" 2>&1) || echo "refused $error"
fi
[ $# = 0 ] || systemctl start --no-block -- "$@"
exit 0
