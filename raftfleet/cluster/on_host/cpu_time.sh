# Every $period seconds, prints the CPU time and state of a node's process and the milliseconds that its threads have
# spent in the run queue. THREAD:MILLISECONDS follows for each thread's time on a CPU or in that queue.
# Exits when its output is closed.
hertz=$(getconf CLK_TCK 2>/dev/null) || hertz=100
echo "hertz $hertz"
while :; do
  { read -r counter <"$state/counter"; } 2>/dev/null
  # Querying the supervisor every second would overload a slow host.
  if is_alive "$state/life-$counter" || { count; is_alive "$state/life-$counter"; }; then
    pid=$life_pid
    [ -z "$container" ] || pid=$(behind "$pid")
    if { read -r stat <"/proc/$pid/stat"; } 2>/dev/null; then
      set -- ${stat##*) }
      waited=0 threads=
      for thread in "/proc/$pid/task/"*/schedstat; do
        { read -r ran its _ <"$thread"; } 2>/dev/null || continue
        waited=$((waited + its / 1000000))
        thread=${thread%/*}
        threads="$threads ${thread##*/}:$(((ran + its) / 1000000))"
      done
      echo "busy $life_pid $life_start $counter $((${12} + ${13})) $1 $waited$threads" || exit
    fi
  else
    echo "idle" || exit
  fi
  sleep "$period" || exit
done
