# Start every node that is down, one at a time. Each node must be up and visible to all running nodes before the next one
# starts. With --limit, only the selected nodes are started. If those are too few for a quorum, no leader can be elected,
# so the playbook does not wait for one.
- name: Start
  hosts: "{{ raft_group | default('raft') }}"
  gather_facts: false
  vars:
    limited_below_quorum: >-
      {{ ansible_limit is defined and ansible_play_hosts | intersect(raft.down) | length == 0
         and raft.up | length < raft.quorum and not raft.stopped_leave }}
  tasks:
    - name: Start every node that is down
      raft_start:
        node: "{{ ansible_play_hosts }}"
        left_down: "{{ nodes_left_down | default(omit) }}"    # set if the start is only a step towards a drill

    - name: Report that no leader can be elected yet
      debug:
        msg: >-
          Not waiting for a leader: {{ raft.up | length }} of {{ raft.nodes | length }} nodes running, and a quorum needs
          {{ raft.quorum }}. Still down and outside --limit: {{ raft.down | join(', ') }}.
      run_once: true
      when: limited_below_quorum

    - name: Wait until all nodes agree
      when: not limited_below_quorum
      raft_wait:
        for: agreement
      register: agreement
      failed_when: not agreement.met
