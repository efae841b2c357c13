# Sets $life_pid to the PID of the node's process, or to "" if it is not running. It writes no record.
encoded() { base64 -w 0; }
# print_encoded KEY TEXT: prints the key, followed by the text in base64.
print_encoded() { printf '%s ' "$1"; printf '%s\n' "$2" | base64 -w 0; echo; }
life_pid=
if command -v planned_setup >/dev/null; then # externally managed
  without_records
  record_life() { life_pid=$1; }
  update_record
else
  count
  is_alive "$state/life-$counter" || life_pid=
  read_file() { cat -- "$1"; }
  planned_setup() { :; }
  can_start() { :; }
fi

# start_folder: prints the working directory of the node's next start. Fails if it is unknown.
start_folder() {
  planned=$manual_folder
  [ -z "$node_unit" ] || [ -n "$container" ] || planned=$(systemctl show --property=WorkingDirectory --value -- "$node_unit")
  case $planned in /* | [!/]/*) printf '%s\n' "/${planned#*/}" ;; *) false ;; esac
}
# enter_folder: changes to the directory against which the node resolves relative paths.
enter_folder() {
  if [ -n "$life_pid" ]; then cd "/proc/$life_pid/cwd"; else planned=$(start_folder) && cd "$planned"; fi 2>/dev/null || cd /
}
