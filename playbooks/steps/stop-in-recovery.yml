# Restart a node, and stop it again as soon as it responds, before it has caught up. Then start it and let it recover.
#
# Inputs: node_to_stop (a node name; default: victim), stop_signal, stop_grace.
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

- name: "Start {{ node_to_stop | default(victim) }} and wait until it responds"
  raft_start:
    node: "{{ stopped.node }}"
    until: answering

- name: "Stop {{ node_to_stop | default(victim) }} while it recovers"
  raft_stop:
    node: "{{ stopped.node }}"
    signal: "{{ stop_signal }}"
    grace: "{{ stop_grace }}"

- import_tasks: restart.yml
