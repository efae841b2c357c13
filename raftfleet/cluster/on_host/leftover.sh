# Prints which run stopped this node and did not start it again, and which removed it from its cluster; and the faults that
# are armed here, with the run that did. In: $home.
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
