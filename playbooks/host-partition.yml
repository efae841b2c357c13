# Host partition: drop all traffic except SSH between one host and the hosts of the other nodes, in all clusters.
#
# The selected cluster must keep serving, and every affected cluster must recover afterwards.
#
#   -e victim=follower          target the host of this node (default: leader)
#   -e allow_quorum_loss=true   inject the fault even if a cluster would lose its quorum (default: false)
- name: "Host partition: {{ target }}"
  hosts: "{{ raft_group | default('raft') }}"
  gather_facts: false
  vars:
    victim: leader
    target: "host of {{ victim }}"
    allow_quorum_loss: false
  drill:
    id: host-partition
    suite: {level: thorough, exclusive: true}
    requires: [shared-hosts]
    expects:
      - leader-moves
      - failover-in-interval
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
      - reads-current
      - acknowledged-by-majority
      - cache-agrees
      - node-list-complete
      - logs-clean
    evidence:
      partitions: 1
      failovers: "{{ 1 if victim == 'leader' else 0 }}"
      acknowledged_writes: 10
      acknowledged_before: 5
      acknowledged_during: 5
      acknowledged_after: 5
      nodes_read: "{{ groups[raft_group | default('raft')] | length }}"
      groups_seen: 1
      watched_percent: 90
      log_lines: 10
    allow_quorum_loss: "{{ allow_quorum_loss }}"
  tasks:
    - name: "Partition {{ target }}"
      raft_partition:
        node: "{{ target }}"
      register: lost

    - import_tasks: steps/survive-and-heal.yml
