# Drops the traffic between a node and its peers.
# Inputs: those of link.sh, and $drops (the directions to block: in, out or both words).
fault_check() { firewall_check; }

fault_inject() {
  as_net_admin nft -f - <<END
table inet $table {
  chain in { type filter hook prerouting priority -350; $(case $drops in *in*) peer_addresses | rules in drop ;; esac)
  }
  chain out { type filter hook postrouting priority 350; $(case $drops in *out*) peer_addresses | rules out drop ;; esac)
  }
}
END
}

fault_holds() { as_net_admin nft list table inet "$table" 2>/dev/null | grep -q drop; }

fault_undo() { delete_table inet; }
