# Power loss of all: simulate a simultaneous power loss on all nodes. Every acknowledged write must survive.
#
# Risk (high): kills all nodes and discards their unsynced data.
#
# Killing all nodes does not test this, because unsynced data survives in the page cache. Each node's data must be on a
# dedicated ext4 or XFS file system.
- name: "Power loss of all: every node at the same moment"
  hosts: "{{ raft_group | default('raft') }}"
  gather_facts: false
  drill:
    id: power-loss-all
    suite: {level: thorough, opt_in: [damage-data]}
    evidence: {watched_percent: 80, acknowledged_writes: 10}
    allow_quorum_loss: true
  tasks:
    - name: Cut the power of every node
      raft_power_off:
        node: all

    - name: Start the stopped nodes
      raft_start:
        node: down

    - name: Wait until every Raft group has a leader
      raft_wait:
        for: leader

    - name: Wait until every node has caught up
      raft_wait:
        for: converged

    - name: Wait until all nodes agree
      raft_wait:
        for: agreement
