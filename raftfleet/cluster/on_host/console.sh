# Prints the last lines of a node's console, or else of its newest log.
# In: $console, $offset, $lines, $home; "$@" are the patterns of its logs below $home.
last_lines=$([ -f "$console" ] && tail -c "+$((offset + 1))" -- "$console" 2>/dev/null | tail -n "$lines" | tail -c 200000)
if [ -n "$last_lines" ]; then
  printf '%s\n' "$last_lines"
else
  cd -- "$home" || exit 0
  for pattern in "$@"; do ls -td -- $pattern 2>/dev/null; done | head -n 1 | while read -r file; do
    tail -n "$lines" -- "$file" | tail -c 200000
  done
fi
