# Stop all nodes gracefully, one at a time and leaders last. With --limit, only the selected nodes are stopped.
#
#   -e stop_signal=TERM     signal that stops a node: INT or TERM, see `raft_stop` (default: auto)
#   -e stop_grace=25        seconds that a node is given to exit (default: 25)
- name: Stop
  hosts: "{{ raft_group | default('raft') }}"
  gather_facts: false
  vars:
    stop_signal: auto
    stop_grace: 25
  tasks:
    - name: Stop every node that is up
      raft_stop:
        node: "{{ ansible_play_hosts }}"
        signal: "{{ stop_signal }}"
        grace: "{{ stop_grace }}"
      register: stopped
      failed_when: not stopped.exited | default(false)
