# The active controller is partitioned for five times as long as it should need to resign.
- hosts: raft
  gather_facts: false
  drill:
    id: partitioned-controller
    expects: [leader-moves, leader-steps-down, one-leader-per-term, converges]
    evidence: {partitions: 1, failovers: 1}
  tasks:
    - raft_partition: {node: leader, seconds: 15}
    - raft_wait: {for: agreement}
