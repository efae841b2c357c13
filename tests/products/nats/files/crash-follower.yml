- hosts: n1
  gather_facts: false
  tasks:
    - raft_stop: {node: follower, signal: KILL}
    - raft_start:
    - raft_wait: {for: converged}
