# Disk errors: make every disk sync of a node fail temporarily. The node must recover afterwards.
#
# Risk (high): makes disk syncs fail, which can damage a node's data.
#
# The other nodes must keep serving. The target node is allowed to exit, which is the safe response to a failed sync. The
# drill then starts it again.
#
#   -e victim=leader        target node: leader, follower, "leader of GROUP", any or a node name (default: follower)
#   -e seconds=60           duration of the fault in seconds (default: 10)
#   -e catch_up=20          seconds that the node has to catch up after the fault before it is restarted (default: 20)
- name: "Disk errors: every sync of {{ victim }} fails"
  hosts: "{{ raft_group | default('raft') }}"
  gather_facts: false
  vars:
    victim: follower
    seconds: 10
    catch_up: 20
  drill:
    id: disk-errors
    suite: {level: thorough, opt_in: [damage-data]}
    requires: [frequent-syncs]
  tasks:
    - name: "Make every disk sync of {{ victim }} fail for {{ seconds }} s"
      raft_disk:
        node: "{{ victim }}"
        effect: error
        seconds: "{{ seconds }}"
      register: stopped

    - import_tasks: steps/recover.yml
