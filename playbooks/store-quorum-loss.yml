# Store quorum loss: temporarily stop a majority of the DCS that holds the leader lock, such as two of three etcd members.
#
# Risk (high): breaks the quorum of the DCS, for all of its clients.
#
# The DCS members must be listed in the inventory group `store`. The leader is expected to step down, so writes fail until
# the DCS is back. With Patroni's failsafe_mode the leader keeps its role as long as it can reach all other nodes.
#
#   -e seconds=60           duration of the fault in seconds (default: 60)
- name: "Store quorum loss: a majority of the DCS is down for {{ seconds }} s"
  hosts: "{{ raft_group | default('raft') }}"
  gather_facts: false
  vars:
    seconds: 60
  drill:
    id: store-quorum-loss
    suite: {level: standard}
    requires: [dcs-hosts]
    allow_quorum_loss: true
  tasks:
    - name: "Stop a majority of the DCS members for {{ seconds }} s"
      raft_stop_store:
        seconds: "{{ seconds }}"

    - name: Wait until every Raft group has a leader
      raft_wait:
        for: leader

    - name: Wait until every node has caught up
      raft_wait:
        for: converged
