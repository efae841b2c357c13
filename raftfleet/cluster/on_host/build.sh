# Prints the digests of a node's installed and running binary, and of its configuration files "$@".
# Input: $home (empty for an externally managed node), and $binary (the installed file, if it is known).
# With $compares, the node's binary is compared with the file that its next start would run. $interpreters is a pattern.
# Output: `replaced PATH` if they differ, `installed`, `running`, `file DIGEST PATH`, and `newer PATH` for a file that changed after the process started.
# include digest.sh
[ ! -f "$binary" ] || echo "installed $(digest_of "$binary")"
for file; do
  [ ! -f "$file" ] || { sum=$(sha256sum <"$file") && echo "file ${sum%% *} $file"; }
done
count
life=$state/life-$counter
is_alive "$life" || exit 0
echo alive
pid=$(behind "$life_pid")
program=$(readlink "/proc/$pid/exe")
if [ -n "$compares" ] && [ -z "$container$manifest" ] && [ -n "$program" ]; then
  next=${program% (deleted)}
  if printf '%s\n' "${next##*/}" | grep -qxE "$interpreters"; then # the checksum of an interpreter does not identify the product
    find "/proc/$pid/fd" -lname '*.jar (deleted)' -printf 'replaced %l\n' | sed 's/ (deleted)$//; q'
    [ -n "$named" ] || exit 0
  else
    # The old file can have been renamed, or the start command can name a link.
    case $manual_program in */*)
      file=$(cd "$manual_folder" && realpath -m -- "$manual_program") && [ "$(head -c 2 -- "$file")" != '#!' ] && next=$file ;;
    esac 2>/dev/null
    [ "$next" -ef "/proc/$pid/exe" ] || [ "$(digest_of "$next" 2>/dev/null)" = "$(digest_of "/proc/$pid/exe")" ] || echo "replaced $next"
  fi
fi
real_home=${home:+$(cd "$home" 2>/dev/null && pwd -P)}
case $program in
  "${real_home:-.}"/*) script= ;;
  *) script=$(script_of) ;;
esac
is_newer() { [ -n "$(find "$1" -newer "$life" 2>/dev/null)" ]; }
for file in "$@" ${binary:+"$binary"}; do
  ! is_newer "$file" || echo "newer $file"
done
# A binary that belongs to the host is of interest only if the inventory names another one.
case ${script:-$program} in
  "$real_home"/*) ;;
  *) [ -n "$binary" ] || exit 0 ;;
esac
# An interpreter does not keep its script open, so the digest of a replaced script is unknown.
if [ -z "$script" ]; then echo "running $(digest_of "/proc/$pid/exe")"
elif ! is_newer "$script"; then echo "running $(digest_of "$script")"
fi
