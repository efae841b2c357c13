# Drops all traffic between this host and other hosts, except that of SSH.
# Inputs: those of link.sh, where the lines of $peers are ADDRESS SSH_PORT,SSH_PORT, and $drops (the directions to
# block: in, out or both words).
fault_check() { firewall_check; }

# host_rules in|out saddr|daddr iif|oif
host_rules() {
  case $drops in *"$1"*) ;; *) return ;; esac
  # VRRP is often multicast, and IPv6 sends it from link-local addresses. Neighbour discovery keeps SSH working.
  echo "$3 lo accept; meta l4proto 112 drop; icmpv6 type { nd-neighbor-solicit, nd-neighbor-advert } accept;"
  peer_addresses | while read -r address ssh; do
    case $address in *:*) peer="ip6 $2 $address" ;; *) peer="ip $2 $address" ;; esac
    echo "$peer tcp sport != { $ssh } tcp dport != { $ssh } drop; $peer meta l4proto != tcp drop;"
  done
}

fault_inject() {
  load_rules "table inet $table {
  chain inbound { type filter hook prerouting priority -350; $(host_rules in saddr iif)
  }
  chain outbound { type filter hook postrouting priority 350; $(host_rules out daddr oif)
  }
}"
}

fault_holds() { drops_packets; }

fault_undo() { delete_table inet; }
