- hosts: all
  gather_facts: false
  drill: {id: restart-all, expects: [writes-survive], allow_quorum_loss: true, watch: 0.5}
  tasks:
    - raft_write: {kind: create, count: 3}
    - raft_stop: {node: all}
    - raft_start: {node: all}
    - raft_wait: {for: converged}
