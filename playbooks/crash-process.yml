# Crash of one process: kill a supervised process of a node with SIGKILL, such as PostgreSQL under Patroni.
#
# The supervisor must restart the process or fail over to another node. This drill applies only to systems whose nodes run
# several processes.
#
#   -e victim=follower      target node: leader, follower, any or a node name (default: leader)
#   -e process=NAME         process to kill (default: the first one that the node's main process supervises)
- name: "Crash of one process: kill a supervised process of {{ victim }}"
  hosts: "{{ raft_group | default('raft') }}"
  gather_facts: false
  vars:
    victim: leader
    process: "{{ omit }}"
  drill:
    id: crash-process
    suite: {level: standard}
    expects:
      - converges
      - membership-agrees
      - membership-unchanged
      - one-leader-per-term
      - terms-monotonic
      - applied-monotonic
      - applied-within-log
      - bystanders-alive
      - progress
      - replicas-equal
      - writes-survive
      - cache-agrees
      - node-list-complete
      - logs-clean
    evidence:
      process_kills: 1
      acknowledged_writes: 10
      acknowledged_before: 5
      acknowledged_after: 5
      nodes_read: "{{ groups[raft_group | default('raft')] | length }}"
      groups_seen: 1
      watched_percent: 90
      log_lines: 10
  tasks:
    - name: "Kill a process of {{ victim }}"
      raft_kill_process:
        node: "{{ victim }}"
        process: "{{ process }}"
      register: killed

    - name: Wait until the node's Raft groups have a leader
      raft_wait:
        for: failover
        node: "{{ killed.node }}"

    - name: Wait until all nodes agree
      raft_wait:
        for: agreement
