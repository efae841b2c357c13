# Prints the path and digest of the binary that a process runs. Input: $pid, $start, $home.
# include digest.sh

# The process may exec several wrappers first. The node's binary is the first that is below $home or that stays
# unchanged for 0.1 s.
before=
while same_process "$pid" "$start"; do
  program=$(readlink "/proc/$pid/exe")
  script=
  case $program in
    "$home"/*) break ;;
  esac
  script=$(script_of)
  case ${script:-$program} in
    "$home"/* | "$before") break ;;
  esac
  before=${script:-$program}
  sleep 0.1
done
same_process "$pid" "$start" || exit 0
if [ -n "$script" ]; then
  printf '%s\n' "kind script" "path $script" "digest $(digest_of "$script")"
else
  printf '%s\n' "kind program" "path $program" "digest $(digest_of "/proc/$pid/exe")"
fi
