# Deletes the entries $data in the directory $1, and $other_data in the further directories, as the node's user. Both are
# lists of globs. Without $deletes it only checks. Output: `refused REASON`, or `wiped DIRECTORY`.
# include as_node.sh
refuse() { echo "refused $1"; exit 0; }
[ -z "$process_hidden" ] || refuse "the login user cannot see whether it runs"
[ -z "$deletes" ] || [ -z "$life_pid" ] || refuse "it still runs (pid $life_pid)"
can_be_node || refuse "the login user is not permitted to act as the node's user"

# The script's arguments are an action, the two lists of globs and the directories.
each_entry='action=$1 globs=$2 other_globs=$3; shift 3
for directory; do
  [ ! -e "$directory" ] || cd -P -- "$directory" || exit 1
  [ ! -e "$directory" ] || for entry in $globs; do
    [ -e "$entry" ] || [ -L "$entry" ] || continue
    if [ "$action" = delete ]; then
      rm -rf -- "./$entry" && echo "wiped $directory" || exit 1
      [ "${entry%/*}" = "$entry" ] || rmdir -- "./${entry%/*}" 2>/dev/null
    elif [ -L "$entry" ] || [ -L "${entry%/*}" ]; then echo "link $directory/$entry"
    elif [ ! -w . ]; then exit 1
    elif [ "$directory" = "$1" ]; then echo "entry $PWD/$entry/"
    fi
  done
  globs=$other_globs
done; exit 0'
listed=$(as_node "$each_entry" list "$data" "$other_data" "$@" 2>/dev/null) || refuse "its user cannot change all of $*"
link=$(printf '%s\n' "$listed" | sed -n 's/^link //p' | head -n 1)
[ -z "$link" ] || refuse "$link is a symbolic link, or is behind one"

# A running node has its data open, and no other process has.
entries=$(printf '%s\n' "$listed" | sed -n 's/^entry / /p')
users=$([ -z "$entries" ] || find /proc/[0-9]*/fd -type l -printf '%h %l/\n' 2>/dev/null | grep -F -e "$entries" | cut -d / -f 3 | sort -u)
for user in $users; do
  [ "$user" = "$life_pid" ] || refuse "another process (pid $user) has files open in $1"
done
[ -z "$life_pid" ] || [ -n "$users" ] || refuse "it has no data files open in $1"
[ -z "$deletes" ] || as_node "$each_entry" delete "$data" "$other_data" "$@"
