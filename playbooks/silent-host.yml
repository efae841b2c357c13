# Silent host: a node's host drops all packets, also those of clients. Only raftfleet's SSH gets through.
#
# Risk (high): makes one host unreachable, with everything on it.
#
# A lost host neither refuses nor resets connections, so clients and proxies notice it only through their timeouts.
#
#   -e victim=follower          target the host of this node (default: leader)
#   -e allow_quorum_loss=true   inject the fault even if a cluster would lose its quorum (default: false)
- name: "Silent host: {{ target }} drops all packets"
  hosts: "{{ raft_group | default('raft') }}"
  gather_facts: false
  vars:
    victim: leader
    target: "host of {{ victim }}"
    allow_quorum_loss: false
  drill:
    id: silent-host
    suite: {level: standard, exclusive: true}
    requires: [own-hosts]
    expects: [standard, leader-moves, failover-in-interval]    # even without a quorum
    evidence: {acknowledged_during: 5}
    allow_quorum_loss: "{{ allow_quorum_loss }}"
  tasks:
    - name: "Drop all packets of the {{ target }}"
      raft_partition:
        node: "{{ target }}"
        silent: true
      register: lost

    - import_tasks: steps/survive-and-heal.yml
