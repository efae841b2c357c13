# Prints at most $limit bytes of $file, starting at byte $offset.
head -c 1 -- "$file" >/dev/null || exit # the pipeline would hide a failure to open the file
tail -c "+$((offset + 1))" -- "$file" | head -c "$limit"
