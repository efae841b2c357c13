# Three nodes on one machine. The inventory hosts share an address, and each has its own port offset and home directory.
all:
  vars:
    ansible_user: root
    ansible_host: 192.0.2.10
  children:
    raft:
      vars:
        robustmq_home: "/opt/robustmq/{{ inventory_hostname }}"
      hosts:
        n1: {raft_node_id: 1, raft_port_offset: 0}
        n2: {raft_node_id: 2, raft_port_offset: 1000}
        n3: {raft_node_id: 3, raft_port_offset: 2000}
