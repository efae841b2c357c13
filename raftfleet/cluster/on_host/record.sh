# Prints the record of a node's latest process, and whether it runs. In: $home (empty for an externally managed node).
count
[ -z "$process_hidden" ] || { echo "hidden yes"; exit 0; }
echo "counter $counter"
print_record life "$state/life-$counter"
# The exit is read last, so that it is found even if the process ends in between.
if is_alive "$state/life-$counter"; then echo "alive yes"; else
  echo "alive no"
  [ "$exit_wait" != 0 ] || wait=0
  within "${wait:-0}" ended
fi
print_record exit "$state/exit-$counter"

# Records are stored by inventory group and host name. After a rename, the running node is recorded under its former names.
if [ -n "$home" ] && ! is_alive "$state/life-$counter"; then
  for other in "$root"/clusters/*/*; do
    [ "$other" != "$state" ] && { read -r latest <"$other/counter"; } 2>/dev/null || continue
    if is_alive "$other/life-$latest" && [ "/proc/$life_pid/cwd" -ef "$home" ]; then
      echo "renamed $life_pid ${other#"$root"/clusters/}"
    fi
  done
fi
