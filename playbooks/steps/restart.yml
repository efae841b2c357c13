# Start the node `stopped.node`. Wait until it has caught up and all nodes agree on the leader and the membership.
- name: "Start {{ stopped.node }} again"
  raft_start:
    node: "{{ stopped.node }}"

- name: Wait until the node has caught up
  raft_wait:
    for: caught_up
    node: "{{ stopped.node }}"

- name: Wait until all nodes agree
  raft_wait:
    for: agreement
