# For each host in wsrep_cluster_address, prints `own` if it is this host, or `member HOST` if it runs another current member.
# In: $seed_hosts, $member_hosts.
set -f
resolve() { getent -- ahosts "$1" | cut -d' ' -f1 | grep . || echo "$1"; }
own=" $(hostname -I) 127.0.0.1 127.0.1.1 ::1 "
# Members can replicate over another network than their clients use, so the peers of open connections count too.
known=" $(ss -Htn state established | awk '{sub(/:[0-9]+$/, "", $4); gsub(/[][]|::ffff:/, "", $4); print $4}' | tr '\n' ' ')"
for name in $member_hosts; do
  known="$known $(resolve "$name" | tr '\n' ' ') "
done
for name in $seed_hosts; do
  for address in $(resolve "$name"); do
    case $own in *" $address "*) echo own; break ;; esac
    case $known in *" $address "*) echo "member $name"; break ;; esac
  done
done
