# Prints the files "$@", prefixing each line with the position of its file in the arguments.
number=0
for file; do
  number=$((number + 1))
  [ ! -f "$file" ] || sed "s/^/$number /" "$file"
done
