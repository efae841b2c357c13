# Three machines behind two bastion hosts. Their API ports are firewalled from outside, so all requests go through SSH.
all:
  vars:
    ansible_user: root
    ansible_ssh_common_args: "-J ops@edge.example,ops@inner.example"
  children:
    raft:
      vars:
        raft_system: robustmq
        api_via: ssh
      hosts:
        n1: {ansible_host: 192.0.2.11, raft_node_id: 1}
        n2: {ansible_host: 192.0.2.12, raft_node_id: 2}
        n3: {ansible_host: 192.0.2.13, raft_node_id: 3}
