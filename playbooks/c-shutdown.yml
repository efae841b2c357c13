# Shutdown of the cluster: stop all nodes gracefully, one at a time and leaders last. The cluster is left down.
#
# Risk (high): stops all nodes and leaves the cluster down.
#
# No data can be read back from a stopped cluster, so this drill does not detect lost writes.
#
#   -e stop_signal=TERM     signal that stops a node: INT or TERM, see `raft_stop` (default: auto)
#   -e stop_grace=25        seconds that a node is given to exit (default: 25)
- name: "Shutdown of the cluster: shut down all nodes gracefully"
  hosts: "{{ raft_group | default('raft') }}"
  gather_facts: false
  vars:
    stop_signal: auto
    stop_grace: 25
  drill:
    id: c-shutdown
    suite: {level: thorough}
    evidence:
      stops: "{{ groups[raft_group | default('raft')] | length }}"
    leaves: down
    allow_quorum_loss: true
    watch: 0
  tasks:
    - name: Stop a node and wait until it has exited
      raft_stop:
        node: "{{ item }}"
        signal: "{{ stop_signal }}"
        grace: "{{ stop_grace }}"
      loop: "{{ raft.leaders_last }}"
