# Prints the audit files that Vault could not open as the current user.
# In: $files, absolute paths, one per line; $executable_files, those whose `mode` has the owner's execute bit.
# Vault creates a missing directory with the mode of the file, so without that bit only root can enter it.
printf '%s\n' "$files" | while IFS= read -r file; do
  directory=$(dirname "$file")
  if [ "$(id -u)" = 0 ] || printf '%s\n' "$executable_files" | grep -qxF "$file"; then
    until [ -e "$directory" ]; do directory=$(dirname "$directory"); done
  fi
  if [ -e "$file" ]; then
    [ -w "$file" ]
  else
    [ -w "$directory" ] && [ -x "$directory" ]
  fi || printf '%s\n' "$file"
done
