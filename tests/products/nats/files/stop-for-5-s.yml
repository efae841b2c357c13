- hosts: all
  gather_facts: false
  drill: {id: stop, expects: [writes-survive], watch: 0.5}
  tasks:
    - raft_stop: {node: "{{ victim }}"}
    - pause: {seconds: 5}
    - raft_start:
    - raft_wait: {for: converged}
