# Rolling reboot: reboot every node's host in turn, as on a patch day. Each reboot waits until the cluster has recovered.
#
# Risk (high): reboots every host, with everything that runs on it.
#
#   -e return_timeout=120     seconds to wait for a node's return (default: `raft_start_timeout` plus the restart delay)
#   -e allow_data_loss=true   run even if the audit predicts that a leader's quick return destroys data (default: false)
- name: "Rolling reboot: reboot every host in turn, and only watch"
  hosts: "{{ raft_group | default('raft') }}"
  gather_facts: false
  vars:
    return_timeout: "{{ omit }}"
    allow_data_loss: false
  drill:
    id: rolling-reboot
    suite:
      level: thorough
      opt_in: [reset-hosts]
      exclusive: true
      vars_if_allowed: {damage-data: {allow_data_loss: true}}
    requires: [supervised]
    expects: [standard, returns-unassisted]
    evidence:
      reboots: "{{ groups[raft_group | default('raft')] | length }}"
  tasks:
    - name: Reboot a host
      include_tasks: steps/reboot-node.yml
      loop: "{{ raft.nodes }}"
      loop_control: {loop_var: node_to_reboot}
