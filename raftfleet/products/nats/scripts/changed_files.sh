# Prints the files that were modified after the server loaded its configuration.
# In: $files, one per line; $load_time, in RFC 3339 format.
printf '%s\n' "$files" | while IFS= read -r file; do
  case $file in
    '') continue ;;
    [!/.[:alnum:]_]*) file=./$file ;; # find would read the name as an expression
  esac
  find -L "$file" -prune -newermt "$load_time" || exit
done
