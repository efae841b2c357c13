# Host reset: hard-reset the host of one node, as in a power failure. This also kills everything else on the host.
#
# Risk (high): resets one host; everything on it loses unsynced data.
#
#   -e victim=follower        target node: leader, follower, "leader of GROUP", any or a node name (default: leader)
#   -e return_timeout=120     seconds to wait for a node's return (default: `raft_start_timeout` plus the restart delay)
#   -e allow_data_loss=true   run even if the audit predicts that a leader's quick return destroys data (default: false)
#
# Use this drill for nodes whose data is on the host's system disk. `power-loss` does not reboot the host. As in `reboot`,
# the nodes on that host must return by themselves.
- name: "Host reset: reset the host of {{ victim }}"
  hosts: "{{ raft_group | default('raft') }}"
  gather_facts: false
  vars:
    victim: leader
    return_timeout: "{{ omit }}"
    allow_data_loss: false
  drill:
    id: host-reset
    suite:
      level: standard
      opt_in: [reset-hosts]
      exclusive: true
      vars_if_allowed: {damage-data: {allow_data_loss: true}}
    requires: [supervised]
    expects: [standard, returns-unassisted]
  tasks:
    - name: "Reset the host of {{ victim }}, and wait for its nodes to return by themselves"
      raft_reset_host:
        node: "{{ victim }}"
        timeout: "{{ return_timeout }}"
        allow_data_loss: "{{ allow_data_loss }}"

    - name: Wait until every node has caught up
      raft_wait:
        for: converged
