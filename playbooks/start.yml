# Start every node that is down, one at a time. Each node must be up and visible to all running nodes before the next one
# starts. With --limit, only the selected nodes are started.
- name: Start
  hosts: "{{ raft_group | default('raft') }}"
  gather_facts: false
  tasks:
    - name: Start every node that is down
      raft_start:
        node: "{{ ansible_play_hosts }}"

    - name: Wait until all nodes agree
      raft_wait:
        for: agreement
      register: agreement
      failed_when: not agreement.met
