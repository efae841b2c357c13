# Prints the residue of runs on this node: which run stopped it without restarting it, which run removed it from the
# cluster, and each armed fault with its run. Input: $home.
# include unit.sh
[ ! -f "$state/dependents" ] || recorded_dependents | sed 's/^/dependent /'
print_record undo "$state/undo"
if [ "$home" = / ]; then print_record removed "$state/removed"; else print_record removed "$home/config/removed"; fi
now
for armed_file in "$state"/armed/*; do
  [ -f "$armed_file" ] && [ "${armed_file##*/}" != stop ] || continue
  case $(sed -n 's/^# boot //p' "$armed_file") in '' | "$boot") ;; *) continue ;; esac # a reboot has undone it
  echo "fault ${armed_file##*/}"
  sed -n "s/^# by /armed.${armed_file##*/}./p" "$armed_file"
done
