# The partition outlasts net_ticktime, so the nodes disconnect.
- hosts: raft
  gather_facts: false
  drill:
    id: partitioned-publisher
    expects: [converges, message-flow]
    evidence: {partitions: 1, acknowledged_before: 5, acknowledged_during: 5}
  tasks:
    - raft_partition: {node: follower, seconds: 15}
    - raft_wait: {for: converged}
