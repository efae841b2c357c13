# Start every node that is down, one at a time: the next only when the one before is up and every live node sees it.
# With --limit, these only.
- name: Start
  hosts: "{{ raft_group | default('raft') }}"
  gather_facts: false
  tasks:
    - name: Start every node that is down
      raft_start:
        node: "{{ ansible_play_hosts }}"

    - name: Wait until all agree
      raft_wait:
        for: agreement
      register: agreement
      failed_when: not agreement.met
