# Empties the directories "$@" if all of them contain the file $marker, and prints those that had content.
# It also removes $joins, a file that applies only to the old data.
count
if is_alive "$state/life-$counter"; then
  echo "refused it still runs (pid $life_pid)"
  exit 0
fi
# include unmarked.sh
rm -f -- "$joins"
for directory in "$@"; do
  [ -d "$directory" ] || continue
  held=
  for entry in "$directory"/* "$directory"/.[!.]* "$directory"/..?*; do
    [ "${entry##*/}" = "$marker" ] && continue
    [ -e "$entry" ] || [ -L "$entry" ] || continue
    rm -rf -- "$entry" || exit 1
    held=yes
  done
  [ -z "$held" ] || echo "wiped $directory"
done
