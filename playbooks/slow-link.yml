# Slow link: add latency to the traffic that a node receives from its peers. No acknowledged write may be lost.
#
# Risk (medium): delays one node's traffic; the leader can change.
#
# The nodes must converge after the fault.
#
#   -e victim=leader        target node: leader, follower, "leader of GROUP", any or a node name (default: follower)
#   -e delay=0.2            added latency in seconds (default: 0.1)
#   -e jitter=0.05          variation of the latency in seconds (default: 0)
#   -e loss=5               packet loss in percent (default: 0)
#   -e seconds=60           duration of the fault in seconds (default: 20)
- name: "Slow link: delay the inbound traffic of {{ victim }}"
  hosts: "{{ raft_group | default('raft') }}"
  gather_facts: false
  vars:
    victim: follower
    delay: 0.1
    jitter: 0
    loss: 0
    seconds: 20
  drill:
    id: slow-link
    suite: {level: thorough}
  tasks:
    - name: "Slow down the links of {{ victim }} for {{ seconds }} s"
      raft_slow_link:
        node: "{{ victim }}"
        delay: "{{ delay }}"
        jitter: "{{ jitter }}"
        loss: "{{ loss }}"
        seconds: "{{ seconds }}"

    - name: Wait until all nodes agree
      raft_wait:
        for: agreement
