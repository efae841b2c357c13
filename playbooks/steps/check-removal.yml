# End the play before anything is changed, unless the node can be removed from its cluster and added back.
#
# Some systems accept membership changes only through a node that is leader of every Raft group, so these tasks also move
# all leadership to one node.
#
# Inputs: victim (a node name or selector), stop_signal, stop_grace.
- name: "Check that {{ victim }} can be removed and added back"
  raft_member:
    node: "{{ victim }}"
    state: absent
  check_mode: true
  register: possible

- name: End the play if the node cannot be removed
  meta: end_play
  when: possible is skipped

- name: Make one node leader of every Raft group
  raft_gather:
    signal: "{{ stop_signal }}"
    grace: "{{ stop_grace }}"
  register: gathered

- name: End the play unless one node is leader of every Raft group
  meta: end_play
  when: not gathered.met
