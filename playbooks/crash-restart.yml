# Crash and restart: kill a node with SIGKILL, and leave its supervisor to react. The node must return by itself.
#
# Risk (medium): kills one node; writes stall if it is the leader.
#
# Unlike in `crash`, the node can be back before a failover. `validate` runs this drill only if a supervisor is set to
# restart the nodes.
#
#   -e victim=follower        target node: leader, follower, "leader of GROUP", any or a node name (default: leader)
#   -e return_timeout=120     seconds to wait for a node's return (default: `raft_start_timeout` plus the restart delay)
#   -e allow_data_loss=true   run even if the audit predicts that a leader's quick return destroys data (default: false)
- name: "Crash and restart: kill {{ victim }}, and only watch"
  hosts: "{{ raft_group | default('raft') }}"
  gather_facts: false
  vars:
    victim: leader
    return_timeout: "{{ omit }}"
    allow_data_loss: false
  drill:
    id: crash-restart
    suite:
      level: quick
      vars_if_allowed: {damage-data: {allow_data_loss: true}}
    requires: [restart-policy]
    expects: [standard, returns-unassisted]
  tasks:
    - name: "Kill {{ victim }}, and wait for it to return by itself"
      raft_crash:
        node: "{{ victim }}"
        timeout: "{{ return_timeout }}"
        allow_data_loss: "{{ allow_data_loss }}"

    - import_tasks: steps/settle.yml
