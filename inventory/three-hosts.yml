# Three machines, one node on each. Replace the addresses, then:
#
#   raftfleet ping -i inventory/three-hosts.yml
#   raftfleet up -i inventory/three-hosts.yml -e robustmq_binary=/path/to/broker-server
#   raftfleet drill stop-node rejoin-node -i inventory/three-hosts.yml
all:
  vars:
    ansible_user: root
  children:
    raft:
      hosts:
        n1: {ansible_host: 192.0.2.11, raft_node_id: 1}
        n2: {ansible_host: 192.0.2.12, raft_node_id: 2}
        n3: {ansible_host: 192.0.2.13, raft_node_id: 3}
