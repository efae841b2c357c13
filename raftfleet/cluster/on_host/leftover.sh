# Prints the residue of runs on this node: which run stopped it without restarting it, which run removed it from the
# cluster, and each armed fault with its run. Input: $home.
# include unit.sh
recorded_dependents | sed 's/^/dependent /'
print_record undo "$state/undo"
print_record removed "$home/config/removed"
now
for one in "$state"/armed/*; do
  [ -f "$one" ] && [ "${one##*/}" != stop ] || continue
  case $(sed -n 's/^# boot //p' "$one") in '' | "$boot") ;; *) continue ;; esac # a reboot has undone it
  echo "fault ${one##*/}"
  sed -n "s/^# by /armed.${one##*/}./p" "$one"
done
