# Switchover: move the leadership to another node with the product's own command, while clients write.
#
# Risk (medium): moves the leadership; writes can stall briefly.
#
# No node is stopped. The leadership must move, and no acknowledged write may be lost unless the product's switchover allows it.
# The new leader keeps its role after the drill.
#
#   -e to=n2                the new leader, if the product's command can name it (default: any eligible node)
#   -e within=60            seconds to wait for the new leader (default: derived from the cluster's timeouts)
- name: "Switchover: transfer the leadership"
  hosts: "{{ raft_group | default('raft') }}"
  gather_facts: false
  vars:
    to: "{{ omit }}"
    within: "{{ omit }}"
  drill:
    id: switchover
    suite: {level: standard}
    requires: [switchover]
    expects: [standard, switchover-completes]
    evidence: {switchovers: 1}
  tasks:
    - name: Transfer the leadership
      raft_switchover:
        to: "{{ to }}"
        timeout: "{{ within }}"

    - name: Wait until all nodes have caught up
      raft_wait:
        for: converged
