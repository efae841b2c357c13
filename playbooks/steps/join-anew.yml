# Wipe a removed node, add it back as a learner and promote it to voter when it has caught up. If the product
# needs no wipe, the node is started and added directly as a voter.
#
# Inputs: removed (the result of the task that removed the node).
- name: "Wipe {{ removed.node }}"
  raft_wipe:
    node: "{{ removed.node }}"
  when: removed.needs_wipe | default(true)

- name: "Add {{ removed.node }} as a learner"
  raft_member:
    node: "{{ removed.node }}"
    state: learner
  when: removed.needs_wipe | default(true)

- name: "Start {{ removed.node }} and wait until it responds"
  raft_start:
    node: "{{ removed.node }}"
    until: answering

- name: Wait until the node has caught up
  raft_wait:
    for: caught_up
    node: "{{ removed.node }}"
  when: removed.needs_wipe | default(true)

- name: "Make {{ removed.node }} a voter"
  raft_member:
    node: "{{ removed.node }}"
    state: voter

- name: Wait until the node is up
  raft_wait:
    for: ready

- name: Wait until all nodes agree
  raft_wait:
    for: agreement
