# Wait until the cluster has its full redundancy again. Sets `settled` to whether it has.
- name: Wait until every Raft group has a leader
  raft_wait:
    for: leader

- name: Wait until every node has caught up
  raft_wait:
    for: converged

- name: Wait until all nodes agree
  raft_wait:
    for: agreement
  register: agreement

- name: Note whether the cluster has recovered
  set_fact:
    settled: "{{ agreement.met }}"
