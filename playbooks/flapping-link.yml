# Flapping link: repeatedly cut the link between the leader and one follower. Both still reach the other nodes.
#
# Risk (medium): cuts one link repeatedly; the leader can change.
#
# A follower that receives no heartbeats starts an election and can depose the leader. The check `leader-undisturbed`
# reports this as a warning.
#
#   -e times=5              number of link failures (default: 5)
#   -e seconds=2            duration of each failure in seconds (default: 2)
#   -e victim=n2            target node (default: a follower)
- name: "Flapping link: cut the link between {{ victim }} and the leader {{ times }} times"
  hosts: "{{ raft_group | default('raft') }}"
  gather_facts: false
  vars:
    victim: follower
    times: 5
    seconds: 2
  drill:
    id: flapping-link
    suite: {level: thorough}
    expects: [standard, leader-undisturbed]
    evidence:
      partitions: "{{ times }}"
  tasks:
    - name: "Cut the link for {{ seconds }} s"
      raft_partition:
        node: "{{ victim }}"
        others: "{{ raft.leader or 'leader' }}"
        seconds: "{{ seconds }}"
      loop: "{{ range(times | int) }}"

    - name: Wait until every node has caught up
      raft_wait:
        for: converged
