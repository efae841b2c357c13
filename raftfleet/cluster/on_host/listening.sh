# Prints the TCP ports that this host listens on, and their processes if they are visible. It is read-only. Output:
# `port NUMBER [PID]`, and `process PID COMMAND_LINE NAME` with the command line in base64.
sudo=
[ "$(id -u)" = 0 ] || ! sudo -n -l ss -ltnp >/dev/null 2>&1 || sudo='sudo -n'
PATH=$PATH:/usr/sbin:/sbin
$sudo ss -ltnp 2>/dev/null | while read -r state _ _ address _ users; do
  [ "$state" = LISTEN ] || continue
  pid=
  case $users in *pid=*) pid=${users##*pid=} pid=${pid%%,*} ;; esac
  echo "port ${address##*:} $pid"
  { read -r name <"/proc/$pid/comm"; } 2>/dev/null || continue
  echo "process $pid $(base64 <"/proc/$pid/cmdline" | tr -d '\n') $name"
done
exit 0
