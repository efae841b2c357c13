# Prints the files that the current user can neither write nor create. Vault creates missing directories.
# In: $files, absolute paths, one per line.
printf '%s\n' "$files" | while IFS= read -r file; do
  existing=$file
  until [ -e "$existing" ]; do existing=$(dirname "$existing"); done
  [ -w "$existing" ] || printf '%s\n' "$file"
done
