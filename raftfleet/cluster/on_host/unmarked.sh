# Ends the script if raftfleet must not empty one of the directories "$@": it is a link, or exists without the file $marker.
for directory; do
  if [ -e "$directory" ] && [ ! -f "$directory/$marker" ]; then echo "unmarked $directory"; exit 0; fi
done
for directory; do
  if [ -L "$directory" ]; then echo "refused $directory is a link (a symlink), not a directory"; exit 0; fi
done
