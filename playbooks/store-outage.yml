# Store outage: partition all nodes temporarily from the DCS that holds the leader lock (such as etcd).
#
# Risk (high): partitions all nodes from the DCS; all writes can fail.
#
# To the nodes, this looks like a DCS that has lost its quorum. The leader is expected to step down, so writes fail until
# the DCS is back. With Patroni's failsafe_mode the leader keeps its role as long as it can reach all other nodes.
#
#   -e seconds=60           duration of the fault in seconds (default: 60)
- name: "Store outage: the DCS is unreachable for {{ seconds }} s"
  hosts: "{{ raft_group | default('raft') }}"
  gather_facts: false
  vars:
    seconds: 60
  drill:
    id: store-outage
    suite: {level: thorough}
    allow_quorum_loss: true
  tasks:
    - name: "Partition every node from the DCS for {{ seconds }} s"
      raft_lose_store:
        node: all
        seconds: "{{ seconds }}"

    - name: Wait until every Raft group has a leader
      raft_wait:
        for: leader

    - name: Wait until every node has caught up
      raft_wait:
        for: converged
