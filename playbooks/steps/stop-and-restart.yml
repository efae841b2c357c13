# Stop a node and wait for the failover if it was a leader. Then start it and wait until it has caught up.
#
# Inputs: node_to_stop (a node name or selector; default: victim), stop_signal, stop_grace.
- name: "Stop {{ node_to_stop | default(victim) }}"
  raft_stop:
    node: "{{ node_to_stop | default(victim) }}"
    signal: "{{ stop_signal }}"
    grace: "{{ stop_grace }}"
  register: stopped

- name: Wait for failover if the node was a leader
  raft_wait:
    for: failover
    node: "{{ stopped.node }}"

- import_tasks: restart.yml
