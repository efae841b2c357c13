# Functions that identify a binary. Hashing a large one takes seconds, so digests are cached by inode, size and times.

# digest_of FILE [DIGEST]: prints the file's SHA-256. DIGEST is the result, if the caller has just verified it.
digest_of() {
  mark=$(stat -L -c '%d:%i:%s:%y:%z' -- "$1") || return 1
  [ ! -f "$state/digests" ] || while read -r sum known; do
    [ "$known" != "$mark" ] || { echo "$sum"; return; }
  done <"$state/digests"
  sum=${2:-$(sha256sum <"$1")}
  sum=${sum%% *}
  [ -n "$sum" ] || return 1
  {
    private_directory "$state" && { tail -n 3 "$state/digests"; echo "$sum $mark"; } >"$state/digests.$$" &&
      mv -f "$state/digests.$$" "$state/digests"
  } 2>/dev/null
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
