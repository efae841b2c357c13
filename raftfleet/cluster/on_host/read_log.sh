# Prints at most $limit bytes of $file, starting at byte $offset.
# With $length, it reads that many bytes, and omits the lines that begin with a date and a time.
head -c 1 -- "$file" >/dev/null || exit # the pipeline would hide a failure to open the file
tail -c "+$((offset + 1))" -- "$file" | if [ -z "$length" ]; then head -c "$limit"; else
  head -c "$length" | grep -avE '^.{0,8}[0-9]{4}[-/][0-9]{2}[-/][0-9]{2}[T ][0-9]{2}:' | head -c "$limit"
fi
