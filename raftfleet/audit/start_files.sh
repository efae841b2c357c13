# Classifies the files among the lines of $words, which come from the commands that start a node. It runs none of them.
# Prints `WORD provided` for a compiled program or a file of a package, `WORD modified` for a script that matches $clients or is
# mounted into a container ($in_image), and `WORD script` for any other script. With $unit, it classifies and prints that unit.
has_owner() { grep -qsxF -e "$1" -e "${1#/usr}" /var/lib/dpkg/info/*.list || rpm -qf -- "$1" >/dev/null 2>&1; }
is_packaged() {
  has_owner "$1" && return 0
  # Without a package database, only the directory is evidence.
  case $1 in /usr/local/*) false ;; /usr/* | /lib/*) ! has_owner /usr/bin/env ;; *) false ;; esac
}
is_mounted() {
  while read -r _ _ _ _ mount _; do
    case $1/ in "$mount"/*) return 0 ;; esac
  done </proc/self/mountinfo
  return 1
}
if [ -n "$unit" ]; then
  listing=$(systemctl cat -- "$unit") || exit 1
  ! is_packaged "$(readlink -f -- "$(systemctl show --property=FragmentPath --value -- "$unit")")" || echo packaged
  printf '%s\n' "$listing"
fi
PATH=$PATH:/usr/local/sbin:/usr/sbin:/sbin
for word in $words; do
  case $word in */*) file=$word ;; *) file=$(command -v -- "$word") || file=$word ;; esac
  file=$(readlink -f -- "$file") && [ -f "$file" ] || continue
  if [ ! -r "$file" ]; then
    [ -z "$(find "$file" -perm -100)" ] || echo "$word modified"
    continue
  fi
  case $(head -c 4 -- "$file" | tr -cd 'A-Z#!') in
    ELF) echo "$word provided"; continue ;;
    '#!'*) ;;
    *) continue ;;
  esac
  if [ -n "$in_image" ] && is_mounted "$file"; then
    echo "$word modified"
  elif [ -z "$in_image" ] && is_packaged "$file"; then
    echo "$word provided"
  elif grep -Iv '^[[:space:]]*#' -- "$file" | grep -qE -e "(curl|wget) ${clients:+|$clients}"; then
    echo "$word modified"
  else
    echo "$word script"
  fi
done
