# Cold start: shut all hosts down together, and boot them at different times. The cluster must form again by itself.
#
# Risk (high): shuts down all hosts, with everything that runs on them.
#
# The leader's host boots last.
#
#   -e stagger=30             seconds between two boots (default: 10)
#   -e return_timeout=120     seconds to wait for a node's return (default: `raft_start_timeout` plus the restart delay)
#   -e allow_data_loss=true   run even if the audit predicts that a leader's quick return destroys data (default: false)
- name: "Cold start: reboot all hosts, and only watch"
  hosts: "{{ raft_group | default('raft') }}"
  gather_facts: false
  vars:
    stagger: 10
    return_timeout: "{{ omit }}"
    allow_data_loss: false
  drill:
    id: cold-start
    suite:
      level: thorough
      opt_in: [reset-hosts, break-quorum]
      exclusive: true
      vars_if_allowed: {damage-data: {allow_data_loss: true}}
    requires: [supervised]
    expects: [standard, returns-unassisted]
    allow_quorum_loss: true
  tasks:
    - name: Reboot all hosts, and wait for their nodes to return by themselves
      raft_reboot:
        node: all
        stagger: "{{ stagger }}"
        timeout: "{{ return_timeout }}"
        allow_data_loss: "{{ allow_data_loss }}"

    - import_tasks: steps/settle.yml
