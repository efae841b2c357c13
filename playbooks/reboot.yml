# Reboot: reboot a node's host in the ordinary way. All nodes on that host must return by themselves, with their data.
#
# Risk (high): reboots one host, with everything that runs on it.
#
# The host uses its real shutdown order and stop timeouts. This also stops everything else on it.
#
#   -e victim=follower        target node: leader, follower, "leader of GROUP", any or a node name (default: leader)
#   -e return_timeout=120     seconds to wait for a node's return (default: `raft_start_timeout` plus the restart delay)
#   -e allow_data_loss=true   run even if the audit predicts that a leader's quick return destroys data (default: false)
- name: "Reboot: reboot the host of {{ victim }}, and only watch"
  hosts: "{{ raft_group | default('raft') }}"
  gather_facts: false
  vars:
    victim: leader
    return_timeout: "{{ omit }}"
    allow_data_loss: false
  drill:
    id: reboot
    suite:
      level: standard
      opt_in: [reset-hosts]
      exclusive: true
      vars_if_allowed: {damage-data: {allow_data_loss: true}}
    requires: [supervised]
    expects: [standard, returns-unassisted]
  tasks:
    - name: "Reboot the host of {{ victim }}, and wait for its nodes to return by themselves"
      raft_reboot:
        node: "{{ victim }}"
        timeout: "{{ return_timeout }}"
        allow_data_loss: "{{ allow_data_loss }}"

    - import_tasks: steps/settle.yml
