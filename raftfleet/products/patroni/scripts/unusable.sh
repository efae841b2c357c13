# Prints `SETTING: PROBLEM` for each program or directory that the node's user cannot use. It runs only shell built-ins.
# In: $search_path; $required_programs, as lines of `SETTING PROGRAM`; $archive_command, which is `unused`, `empty` or `set`;
# $archive_programs and $archive_directories, one on each line; $data_directory.
PATH=$search_path

check_program() {
  case $2 in
    '') ;;
    */*)
      if [ ! -e "$2" ]; then
        echo "$1: $2 does not exist"
      elif [ ! -f "$2" ] || [ ! -x "$2" ]; then
        echo "$1: $2 is not executable"
      fi
      ;;
    *) command -v "$2" >/dev/null || echo "$1: $2 is not installed" ;;
  esac
}

printf '%s\n' "$required_programs" | while read -r setting program; do check_program "$setting" "$program"; done

if [ "$archive_command" != unused ]; then
  cd "$data_directory" || exit # the working directory of the archiver
  [ "$archive_command" != empty ] || echo "archive_command: it is empty, although archive_mode is on"
  # These names contain no white space and no wildcard.
  for program in $archive_programs; do check_program archive_command "$program"; done
  for directory in $archive_directories; do
    if [ ! -d "$directory" ]; then
      echo "archive_command: the directory $directory does not exist"
    elif [ ! -w "$directory" ]; then
      echo "archive_command: the directory $directory is not writable"
    fi
  done
fi
