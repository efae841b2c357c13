# Member change: remove a running voter from the cluster, add it back as a learner and promote it to voter.
#
# Risk (high): removes a member, which can lose its local data.
#
# This drill applies to etcd clusters that raftfleet deployed, and to systems whose description has `membership`, such as
# NATS. The removed node is stopped if it does not exit by itself.
#
#   -e victim=leader        target node: leader, follower, any or a node name (default: follower)
#   -e stop_signal=TERM     signal that stops a node: INT or TERM, see `raft_stop` (default: auto)
#   -e stop_grace=25        seconds that a node is given to exit (default: 25)
- name: "Member change: remove {{ victim }} and add it again"
  hosts: "{{ raft_group | default('raft') }}"
  gather_facts: false
  vars:
    victim: follower
    stop_signal: auto
    stop_grace: 25
  drill:
    id: member-change
    suite: {level: thorough, opt_in: [wipe-data]}
    requires: [membership-changes]
    expects: [standard, exits-graceful]
    evidence: {members_replaced: 1}
  tasks:
    - import_tasks: steps/check-removal.yml

    - name: "Remove {{ victim }} from the cluster"
      raft_member:
        node: "{{ victim }}"
        state: absent
      register: removed

    - name: Wait for failover if the node was a leader
      raft_wait:
        for: failover
        node: "{{ removed.node }}"

    - name: "Stop {{ removed.node }} if it has not exited"
      raft_stop:
        node: "{{ removed.node }}"
        signal: "{{ stop_signal }}"
        grace: "{{ stop_grace }}"

    - import_tasks: steps/join-anew.yml
