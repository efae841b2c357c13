# Drops all packets between this host and the network, except those of SSH connections from the controller.
# Inputs: those of link.sh, $client (the controller's address) and $ssh_port.
fault_check() { firewall_check; }

fault_inject() {
  case $client in *:*) family=ip6 ;; *) family=ip ;; esac
  # SSH over IPv6 needs neighbour discovery. ARP does not pass these hooks.
  neighbours='icmpv6 type { nd-neighbor-solicit, nd-neighbor-advert, nd-router-advert } accept'
  as_net_admin nft -f - <<END
table inet $table {
  chain in { type filter hook prerouting priority -350; iif lo accept; $family saddr $client tcp dport $ssh_port accept; $neighbours; drop
  }
  chain out { type filter hook postrouting priority 350; oif lo accept; $family daddr $client tcp sport $ssh_port accept; $neighbours; drop
  }
}
END
}

fault_holds() { list_rules | grep -q drop; }

fault_undo() { delete_table inet; }
