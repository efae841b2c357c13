# Prints each partition and each directory ID that occurs in several of $directories, which has one path on each line.
printf '%s\n' "$directories" | sort -u | while IFS= read -r directory; do
  for partition in "$directory"/*-*[0-9]; do
    [ ! -d "$partition" ] || echo "${partition##*/}"
  done
  grep -s '^directory[.]id=' "$directory/meta.properties"
done | sort | uniq -d | head -n 10
