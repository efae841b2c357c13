# Prints the paths and sizes of log files, whether their disk has less than 1 MB free, and the host's time zone.
# Input: $home, and glob patterns relative to it as "$@". $output is the file with the node's stderr, or empty.
# include log_patterns.sh
echo "zone $(env -u TZ date +%z)"
cd -- "$home" 2>/dev/null || { echo "no_home $home"; exit 0; }
# Lines are lost on a full disk. Root can also use the reserved blocks, except for the last 16 MB on ext4.
df -Pk . | {
  read -r _ && read -r _ size used available _ || exit
  [ "$available" -ge 1024 ] || [ "$(id -u)" != 0 ] || available=$((size - used - 16384))
  [ "$available" -ge 1024 ] || echo "full $home"
}
# closed_above PATH: prints `closed GROUP DIRECTORY` if the nearest existing parent directory is not accessible.
closed_above() {
  above=$1
  while above=${above%/*} && [ -n "$above" ]; do
    [ -d "$above" ] || continue
    [ -r "$above" ] && [ -x "$above" ] || echo "closed $(stat -L -c %G -- "$above") $above"
    return
  done
}
# print_file KEY PATH: the checksum detects a file that was truncated and has grown back to its old size.
print_file() {
  [ -f "$2" ] && [ -r "$2" ] && echo "$1 $(stat -L -c '%i %s %Y' -- "$2") $(head -c 256 -- "$2" | cksum | tr ' ' :) $2"
}
print_file output "$output"
IFS=$newline # patterns are expanded, but not split into words
for pattern in "$@"; do
  matched=no globs=$(globs_of "$pattern")
  for file in $globs; do
    [ -e "$file" ] || continue
    matched=yes
    print_file file "$file" && continue
    if [ -f "$file" ]; then
      echo "closed $(stat -L -c %G -- "$file") $file"
    else
      echo "unreadable $file"
    fi
  done
  closed=
  [ $matched = yes ] || case $pattern in /*) closed=$(closed_above "$pattern") ;; esac
  echo "${closed:-$matched $pattern}"
  # A rotated file is in the same directory under another name.
  glob=${globs%%"$newline"*}
  case $glob in */*) beside=${glob%/*} ;; *) beside=. ;; esac
  stat -L -c 'beside %i %s %Y - %n' -- $beside/* 2>/dev/null
done
exit 0
