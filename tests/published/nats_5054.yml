# While n1 is down the others restart, which makes them take a snapshot, and the only key is replaced once more.
# The drill's own writers stay away: any other key in the stream hides the defect.
- hosts: n2
  gather_facts: false
  drill:
    id: one-key
    expects: [logs-clean, starts, converges]
    disables: [writes-survive, replicas-equal]
    evidence: {stops: 3, starts: 3}
    allow_quorum_loss: true
  tasks:
    - import_tasks: steps/update-key.yml
    - raft_stop: {node: n1}
    - import_tasks: steps/update-key.yml
    - raft_stop: {node: [n2, n3]}
    - raft_start: {node: [n2, n3]}
    - import_tasks: steps/update-key.yml
    - raft_start: {node: n1}
    - raft_wait: {for: converged}
