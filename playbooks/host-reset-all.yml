# Host reset of all: hard-reset the hosts of all nodes simultaneously. This also kills everything else on them.
#
# Risk (high): resets all hosts; everything on them loses unsynced data.
#
# This simulates a rack power failure for nodes whose data is on the hosts' system disks. `power-loss-all` does not reboot
# the hosts. The nodes must return by themselves.
#
#   -e return_timeout=120     seconds to wait for a node's return (default: `raft_start_timeout` plus the restart delay)
#   -e allow_data_loss=true   run even if the audit predicts that a leader's quick return destroys data (default: false)
- name: "Host reset of all: reset every node's host at the same moment"
  hosts: "{{ raft_group | default('raft') }}"
  gather_facts: false
  vars:
    return_timeout: "{{ omit }}"
    allow_data_loss: false
  drill:
    id: host-reset-all
    suite:
      level: thorough
      opt_in: [reset-hosts]
      exclusive: true
      vars_if_allowed: {damage-data: {allow_data_loss: true}}
    requires: [supervised]
    expects: [standard, returns-unassisted]
    allow_quorum_loss: true
  tasks:
    - name: Reset the hosts, and wait for their nodes to return by themselves
      raft_reset_host:
        node: all
        timeout: "{{ return_timeout }}"
        allow_data_loss: "{{ allow_data_loss }}"

    - import_tasks: steps/settle.yml
