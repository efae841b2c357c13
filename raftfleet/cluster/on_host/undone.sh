# Prints the boot clock, the armed faults, and when deadman.sh began and ended the undo of each fault since the boot.
now
for script in "$state"/armed/*; do [ ! -f "$script" ] || echo "armed ${script##*/}"; done
if grep -qs "^run $boot " "$state/undone"; then sed 1d "$state/undone"; fi
now
echo "now $now"
