# Prints the command line and environment (in base64) of a node, and its host's addresses. It
# reads /proc if the node is running, and also the supervisor's settings.
# With arguments, it prints the files "$@" instead, relative to the node's working directory.
# include node_pid.sh
can_start || { known_names; exit 0; }
if [ $# -gt 0 ]; then
  [ -z "$life_pid" ] || cd "/proc/$life_pid/cwd" 2>/dev/null || cd /
  IFS= # globs are expanded, but not split into words
  for pattern; do
    shift
    set -- "$@" $pattern
  done
  unset IFS
  for file; do
    text=$(read_file "$file" 2>/dev/null | encoded) && [ -n "$text" ] && echo "file $text $file"
  done
  exit 0
fi
addresses=$(hostname -I 2>/dev/null) && echo "addresses $addresses"
if [ -n "$life_pid" ]; then
  life_pid=$(behind "$life_pid")
  read -r name <"/proc/$life_pid/comm"
  echo "program $name"
  echo "arguments $(encoded <"/proc/$life_pid/cmdline")"
  environment=$(encoded 2>/dev/null <"/proc/$life_pid/environ")
  [ -z "$environment" ] || echo "environment $environment"
  folder=$(readlink "/proc/$life_pid/cwd" 2>/dev/null) && echo "folder $folder"
  output=$(readlink "/proc/$life_pid/fd/2" 2>/dev/null) && [ -f "$output" ] && echo "output $output"
fi
planned_setup
