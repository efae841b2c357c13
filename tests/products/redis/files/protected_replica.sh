# Starts a master, a replica in protected mode and a Sentinel in the current network namespace, which has to be a new one.
# Prints the replica's reply to other hosts, and the result of a failover before and after the commands in the arguments.
set -eu
address=10.9.0.1 pids=
ip link set lo up
ip address add $address/32 dev lo
trap 'kill -KILL $pids' EXIT

start() {
  name=$1
  shift
  printf '%s\n' 'bind 0.0.0.0' "logfile $name.log" "$@" >"$name.conf"
  redis-server "$PWD/$name.conf" $([ "$name" != sentinel ] || echo --sentinel) &
  pids="$pids $!"
}

await() {
  for _ in $(seq 300); do
    eval "$1" >/dev/null 2>&1 && return
    sleep 0.1
  done
  exit 1
}

sentinel='redis-cli -p 26379 sentinel'
start master 'protected-mode no' 'repl-diskless-sync-delay 0' 'dbfilename master.rdb'
start replica 'protected-mode yes' 'port 6380' "replicaof $address 6379"
await 'redis-cli info replication | grep state=online'
start sentinel 'protected-mode no' "sentinel monitor m $address 6379 1" 'sentinel down-after-milliseconds m 1000'
await "$sentinel replicas m | grep s_down"
redis-cli -h $address -p 6380 ping 2>&1 | head -1
$sentinel failover m | head -1
for command; do redis-cli -p 6380 $command >/dev/null; done
await "$sentinel failover m | grep OK"
await 'redis-cli -p 6380 role | grep master'
echo promoted
