# Prints the host names that do not resolve. In: $names.
printf '%s\n' "$names" | while IFS= read -r name; do
  getent ahosts -- "$name" >/dev/null
  [ $? != 2 ] || echo "$name"
done
