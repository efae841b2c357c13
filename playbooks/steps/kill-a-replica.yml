# Kill the node `node_to_kill` and start it again. Each time, wait until the in-sync replicas are those on the running nodes.
- name: "Kill {{ node_to_kill }}"
  raft_kill:
    node: "{{ node_to_kill }}"
  register: stopped

- name: Wait for failover, and until messages are delivered without the node
  raft_wait:
    for: failover
    node: "{{ stopped.node }}"

- name: Wait until the node has left the in-sync replicas
  raft_replicas:
    client: kafka

- import_tasks: restart.yml

- name: Wait until the node's replicas are in sync again
  raft_replicas:
    client: kafka
