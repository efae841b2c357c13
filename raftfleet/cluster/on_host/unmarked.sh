# Prints those directories in "$@" that exist without the file $marker. raftfleet must not empty them.
for directory in "$@"; do
  [ ! -e "$directory" ] || [ -f "$directory/$marker" ] || echo "unmarked $directory"
done
