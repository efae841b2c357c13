# Replace member: stop a node, remove it from the cluster and wipe it. Add it back as a learner and promote it to voter.
#
# Risk (high): removes a member and deletes its local data.
#
# The other nodes must keep serving, and all replicas must have the same data at the end. This drill applies to etcd
# clusters that raftfleet deployed. In a system whose description has `membership`, such as NATS, raftfleet wipes nothing:
# the removal has to discard the node's data.
#
#   -e victim=leader        target node: leader, follower, any or a node name (default: follower)
#   -e stop_signal=TERM     signal that stops a node: INT or TERM, see `raft_stop` (default: auto)
#   -e stop_grace=25        seconds that a node is given to exit (default: 25)
- name: "Replace member: {{ victim }} loses its data"
  hosts: "{{ raft_group | default('raft') }}"
  gather_facts: false
  vars:
    victim: follower
    stop_signal: auto
    stop_grace: 25
  drill:
    id: replace-member
    suite: {level: standard, opt_in: [wipe-data]}
    requires: [membership-changes]
    evidence: {stops: 1, members_replaced: 1}
  tasks:
    - import_tasks: steps/check-removal.yml

    - name: "Stop {{ victim }}"
      raft_stop:
        node: "{{ victim }}"
        signal: "{{ stop_signal }}"
        grace: "{{ stop_grace }}"
      register: stopped

    - name: Wait for failover if the node was a leader
      raft_wait:
        for: failover
        node: "{{ stopped.node }}"

    - name: "Remove {{ stopped.node }} from the cluster"
      raft_member:
        node: "{{ stopped.node }}"
        state: absent
      register: removed

    - import_tasks: steps/join-anew.yml
