# Isolate follower: partition a follower temporarily. Its return should not depose the leader.
#
# Risk (low): partitions a follower; its return can cause an election.
#
# An isolated follower can start one election after another, each with a higher term. After it reconnects, that term can
# depose a healthy leader, even 30 s later. The drill keeps observing after the fault, and the check `leader-undisturbed`
# reports this as a warning.
#
#   -e seconds=10           duration of the partition in seconds (default: 10)
#   -e victim=n2            target node (default: a follower)
- name: "Isolate follower: partition {{ victim }} for {{ seconds }} s"
  hosts: "{{ raft_group | default('raft') }}"
  gather_facts: false
  vars:
    victim: follower
    seconds: 10
  drill:
    id: isolate-follower
    suite: {level: standard}
    expects: [standard, leader-undisturbed]
  tasks:
    - name: "Partition {{ victim }} from the other nodes"
      raft_partition:
        node: "{{ victim }}"
        seconds: "{{ seconds }}"

    - name: Wait until every node has caught up
      raft_wait:
        for: converged
