# Stop every node gracefully, one after another, leaders last; with --limit, these only.
#
#   -e stop_signal=TERM     how (INT, TERM)
#   -e stop_grace=25        seconds each node is given to exit
- name: Stop
  hosts: "{{ raft_group | default('raft') }}"
  gather_facts: false
  vars:
    stop_signal: INT
    stop_grace: 25
  tasks:
    - name: Stop every node that is up
      raft_stop:
        node: "{{ ansible_play_hosts }}"
        signal: "{{ stop_signal }}"
        grace: "{{ stop_grace }}"
      register: stopped
      failed_when: not stopped.exited | default(false)
