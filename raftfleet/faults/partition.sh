# Drops the traffic between a node and its peers.
# Inputs: those of link.sh, and $drops (the directions to block: in, out or both words).
# If the host also runs nodes that are not targets, connection_filter.py cuts connections by the process that opened
# them. Its inputs: $program (its source), $cuts (its settings), $slot (a number that is unique on the host), $all_ports
# (the ports of both sides) and $local_peers (the peers on this host).
# If those nodes are containers on a bridge, $bridge_rules replaces all other rules.
# If proxies use some of the ports ($proxied), every host drops the connections that it opens to these ports of
# $other_side, unless connection_filter.py finds that a proxy owns them.
inspect_processes=net_admin,+sys_ptrace,+dac_read_search
syn='tcp flags & (syn | ack) == syn'
[ -z "$bridge_rules" ] || table_family=bridge

fault_check() {
  firewall_problem=$(firewall_check)
  if [ -n "$firewall_problem" ]; then echo "$firewall_problem"
  elif [ -z "$cuts" ]; then :
  elif ! has_python; then
    echo "missing python3, which is needed to partition nodes that share a host with a node or a proxy"
  elif ! with_right "$inspect_processes" readlink /proc/1/exe >/dev/null 2>&1; then
    echo "missing the privilege to list the sockets of other processes, which is needed to partition nodes that share a host with a node or a proxy: log in as root, or allow all commands in sudo"
  fi
}

# proxied_rules saddr|daddr sport|dport VERDICT
proxied_rules() {
  for name in $other_side; do
    for address in $(addresses "$name"); do
      case $address in *:*) family=ip6 ;; *) family=ip ;; esac
      echo "$family $1 $address tcp $2 { $proxied } $3;"
    done
  done
}

# drop_rules in|out saddr|daddr sport|dport: the latter two select the remote end of a connection.
drop_rules() {
  case $drops in *"$1"*) ;; *) return ;; esac
  [ -n "$proxied" ] || { peer_addresses | rules "$1" drop; return; }
  case $1 in in) ends='tcp dport . tcp sport' ;; out) ends='tcp sport . tcp dport' ;; esac
  proxied_rules "$2" "$3" "$ends != @spared drop"
  echo "tcp sport { $proxied } accept; tcp dport { $proxied } accept;"
  [ -z "$peers" ] || peer_addresses | (cuts= && rules "$1" drop)
}

fault_inject() {
  if [ -n "$bridge_rules" ]; then
    # The hooks come before the NAT of published ports, and after its reversal.
    load_rules "table bridge $table {
  chain inbound { type filter hook prerouting priority -350; $bridge_rules
  }
  chain outbound { type filter hook postrouting priority 2147483647; $bridge_rules
  }
}"
    return
  fi
  load_rules "table inet $table {
  $([ -z "$cuts" ] || echo "chain new_$slot { }")
  $([ -z "$proxied" ] || echo "set spared { type inet_service . inet_service; flags dynamic; size 1048576; }
  chain passed { }
  chain opening { type filter hook postrouting priority 348; $(proxied_rules daddr dport "$syn jump new_$slot")
  }
  chain opened { type filter hook postrouting priority 349; $(proxied_rules daddr dport "$syn jump passed")
  }")
  chain inbound { type filter hook prerouting priority -350; $(drop_rules in saddr sport)
  }
  chain outbound { type filter hook postrouting priority 350; $(drop_rules out daddr dport)
    $([ -z "$cuts" ] || [ -n "$proxied" ] || echo "$syn tcp dport { $all_ports } jump new_$slot;")
  }
}" || return
  [ -n "$cuts" ] || return 0
  run_apart "$inspect_processes" "$python3" -I -S -c "$program" "$table" "$slot" "$cuts"
  within 1000 filter_runs
}

filter_runs() { runs && as_net_admin nft list chain inet "$table" "ready_$slot" >/dev/null 2>&1; }

# Test connections cannot confirm a partition within one host, so it counts only once a node's packet has been dropped.
fault_holds() {
  if [ -z "$cuts" ]; then list_rules | grep -q drop; else filter_runs; fi && { [ -z "$local_peers" ] || await_dropped_packet; }
}

fault_interference() { if [ -z "$cuts" ]; then report_unless drops_packets; else report_unless filter_runs; fi; }

fault_undo() { delete_table $table_family && end_all; }
