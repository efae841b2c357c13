# Prints the command line, environment (in base64) and user of a node, and its host's addresses. It
# reads /proc if the node is running, and also the supervisor's settings.
# With arguments, it prints the files "$@" instead, relative to the node's working directory.
# include node_pid.sh
can_start || { known_names; exit 0; }
if [ $# -gt 0 ]; then
  enter_folder
# include node_view.sh
  for pattern; do
    case ${container:+in}${manifest:+in}:$pattern in
      in*:*[*?[]*) glob_in_container "$pattern" 2>/dev/null ;;
      :/*[*?[]*) (IFS=; locate "${pattern%/*}"; for file in $located/${pattern##*/}; do printf '%s\n' "${file#"$node_view"}"; done) ;;
      *) (IFS=; printf '%s\n' $pattern) ;; # globs are expanded, but not split into words
    esac
  done | while IFS= read -r file; do
    locate "$file"
    text=$(read_file "$located" 2>/dev/null </dev/null | encoded) && [ -n "$text" ] && echo "file $text $file"
  done
  exit 0
fi
addresses=$(hostname -I 2>/dev/null) && echo "addresses $addresses"
# While a unit's start script runs, such as Galera's recovery, the node is read as if it were stopped.
if [ -n "$life_pid" ] && [ -n "$node_unit" ] && [ -z "$container" ] && grep -qsx '.*sh' "/proc/$life_pid/comm"; then
  [ "$(systemctl show --property=ActiveState --value -- "$node_unit")" != activating ] || life_pid=
fi
if [ -n "$life_pid" ]; then
  [ -z "$container" ] || life_pid=$(behind "$life_pid")
  read -r name <"/proc/$life_pid/comm"
  echo "program $name"
  echo "arguments $(base64 -w 0 <"/proc/$life_pid/cmdline")"
  environment=$(base64 -w 0 2>/dev/null <"/proc/$life_pid/environ")
  [ -z "$environment" ] || echo "environment $environment"
  folder=$(readlink "/proc/$life_pid/cwd" 2>/dev/null) && echo "folder $folder"
  output=$(readlink "/proc/$life_pid/fd/2" 2>/dev/null) && [ -z "$container" ] && [ -f "$output" ] && echo "output $output"
  # The name of a log begins with a letter, unlike those of Kafka's segments.
  [ -z "$folder" ] || ls -l "/proc/$life_pid/fd" 2>/dev/null |
    sed -nE '1s/.*/lists_logs yes/p; s,^l.w.* -> (/.*/[A-Za-z][^/]*[.](log|json))$,log \1,p'
  while read -r key owner _ && [ "$key" != Uid: ]; do :; done <"/proc/$life_pid/status"
  if [ -n "$container" ]; then # a container has its own user names, and can have its own IDs
    awk -v id="$owner" 'id >= $2 && id < $2 + $3 { print "user", id - $2 + $1 }' "/proc/$life_pid/uid_map"
  else
    owner=$(id -un "$owner" 2>/dev/null) && echo "user $owner"
  fi
else
  folder=$(start_folder) && echo "folder $folder"
  [ -z "$node_unit" ] || [ -n "$container" ] || echo "user $(systemctl show --property=User --value -- "$node_unit")"
  [ -z "$manual_folder" ] || echo "user $(id -un "${node_owner:-0}" 2>/dev/null)"
fi
planned_setup
