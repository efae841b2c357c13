#!/bin/sh
# Runs a node's process in the foreground and records its start and its exit.
#
#   waiter run STATE COUNTER CONSOLE SCRIPT
#
# A shell would make a background job ignore SIGINT and SIGQUIT. SCRIPT execs the node. `waiter be ...` runs in the
# same process just before that, and records its start.
act=$1 state=$2 counter=$3 console=$4 script=$5

if [ "$act" = be ]; then
  at=$(stat -L -c %s -- "$console")
  read -r boot </proc/sys/kernel/random/boot_id
  # Some shells ignore SIGQUIT themselves, but not in their children, so a child reads its own status.
  ignored=$(cat /proc/self/status)
  ignored=${ignored#*SigIgn:?}
  read -r stat </proc/$$/stat
  set -- ${stat##*) }
  {
    echo "counter $counter"
    echo "pid $$"
    echo "start ${20}"
    echo "boot $boot"
    echo "sigign ${ignored%%[!0-9a-f]*}"
    echo "console $at"
  } >"$state/life-$counter.part" && mv -f "$state/life-$counter.part" "$state/life-$counter" || exit 126
  # Close other files that the login had open.
  exec /bin/sh "$script" 3>&- 4>&- 5>&- 6>&- 7>&- 8>&- 9>&-
fi

# A handler, not '': the node would inherit ignored signals. The waiter must survive a signal to its whole
# process group, so that it can record the node's exit.
trap : HUP INT QUIT TERM USR1 USR2 PIPE ALRM
(exec sh "$0" be "$state" "$counter" "$console" "$script") </dev/null >>"$console" 2>&1
status=$?
read -r uptime _ </proc/uptime
{
  echo "counter $counter"
  echo "status $status"
  echo "uptime $uptime"
  echo "wall $(date +%s.%N)"
} >"$state/exit-$counter.part"
mv -f "$state/exit-$counter.part" "$state/exit-$counter"
