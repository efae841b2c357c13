# Prints the output of an externally managed node since the Unix time $since, using the supervisor's print_output. If
# $since is empty, it prints only the current time and whether the output is readable. Output of more than $limit bytes
# (default: 1 MB) loses its middle, which is replaced by the line `skipped BYTES`.
if [ -z "$since" ]; then
  unix_time=$(date +%s)
  echo "now $unix_time"
  print_output "@$((unix_time - 604800))" | grep -q . && echo "readable yes"
else
  print_output "@$since" | LC_ALL=C awk -v limit="${limit:-1000000}" '
    { size = length($0) + 1 }
    !last && 2 * (used + size) <= limit { used += size; print; next }
    {
      tail[++last] = $0
      for (used += size; used > limit; used -= size) {
        size = length(tail[++first]) + 1
        skipped += size
        delete tail[first]
      }
    }
    END {
      if (skipped) printf "skipped %.0f\n", skipped
      while (first < last) print tail[++first]
    }'
fi
exit 0
