# Prints what a reboot can lose: the mounts of the data directories "$@", and the running services that are not enabled.
# It changes nothing.
# include data_disks.sh
describe() { findmnt --noheadings --output "$1" --target "$path" | tail -n 1; }

# Each mount is printed with the arguments with which `mount` would restore it.
for directory; do
  path=$(on_host "$directory" </dev/null)
  [ -n "$path" ] || continue
  path=$(nearest_accessible "$path")
  type=$(describe FSTYPE) source=$(describe SOURCE) options=$(describe OPTIONS) inner=$(describe FSROOT) uuid=$(describe UUID)
  source=${source%%\[*}
  if [ "$inner" != / ] && [ "$type" != btrfs ]; then
    device=$(describe MAJ:MIN | tr -d ' ')
    whole=$(findmnt --raw --noheadings --output MAJ:MIN,FSROOT,TARGET | sed -n "s|^$device / ||p" | head -n 1)
    source=$(env printf %b "${whole%/}")$inner options=bind
  else
    case $source in
      /dev/loop*) source=$(cat "/sys/block/${source#/dev/}/loop/backing_file" 2>/dev/null) options=loop,$options ;;
      *) [ -z "$uuid" ] || source=UUID=$uuid ;;
    esac
  fi
  printf '%s\n' "target $(describe TARGET)" "type $type" "source $source" "options $options"
done

[ -d /run/systemd/system ] || exit 0
running=$(systemctl list-units --type=service --state=running --plain --no-legend | cut -d ' ' -f 1)
systemctl show --property=Id,UnitFileState -- $running | awk -v RS= '
  /UnitFileState=disabled/ { for (i = 1; i <= NF; i++) if ($i ~ /^Id=/) print "disabled " substr($i, 4) }'
