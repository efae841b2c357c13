# Prints the digest of the file $1 if it has $size and $mode. $verified is the digest of a file that was just uploaded.
# include digest.sh
[ "$(stat -c '%s %a' -- "$1" 2>/dev/null)" != "$size $mode" ] || echo "digest $(digest_of "$1" "$verified")"
