# Prints the path and digest of the binary that a process runs. Input: $pid, $start, $home.
# The digest is cached by the file's inode, size and times, because hashing a large binary takes seconds.
digest_of() {
  mark=$(stat -L -c '%d:%i:%s:%y:%z' -- "$1") || return 1
  { read -r sum && read -r known; } 2>/dev/null <"$state/digest"
  if [ "$known" != "$mark" ]; then
    sum=$(sha256sum <"$1") || return 1
    sum=${sum%% *}
    printf '%s\n' "$sum" "$mark" >"$state/digest.part" && mv -f "$state/digest.part" "$state/digest"
  fi
  echo "$sum"
}

# A script's path is early on the command line; /proc/PID/exe is its interpreter.
script_of() {
  tr '\0' '\n' <"/proc/$pid/cmdline" | head -n 6 | tail -n +2 | while IFS= read -r word; do
    case $word in /*) ;; *) word=/proc/$pid/cwd/$word ;; esac
    [ -f "$word" ] && [ "$(head -c 2 -- "$word")" = '#!' ] || continue
    case $word in "/proc/$pid/cwd/"*) word=$(readlink "/proc/$pid/cwd")/${word#/proc/*/cwd/} ;; esac
    echo "$word"
    break
  done 2>/dev/null
}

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
