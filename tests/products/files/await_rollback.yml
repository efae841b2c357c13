# A test rolls the cluster back from outside. No task runs a command, so deletions can be attributed to clients.
- hosts: "{{ raft_group | default('raft') }}"
  gather_facts: false
  drill: {id: await-rollback}
  tasks:
    - wait_for: {path: /run/rolled-back, timeout: 240}
      vars: {ansible_become: false} # restricted sudo does not permit it
