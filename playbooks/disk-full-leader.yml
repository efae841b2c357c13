# Disk full on the leader: fill the leader's data disk. The leader must keep accepting writes, or another node must take over.
#
# Risk (high): fills the leader's disk, which can damage its data.
#
# The disk stays full for 20 s, and then until writes succeed. Space that the product has preallocated can last longer than that.
# `disk-full` describes the prerequisites.
#
#   -e seconds=300          longest duration of the fault in seconds (default: 120)
#   -e free_mb=10           megabytes to leave free (default: 0)
#   -e root_disk=true       fill the disk even if it holds the host's root file system
#   -e catch_up=20          seconds that the node has to catch up after the fault before it is restarted (default: 20)
- name: "Disk full on the leader: fill its disk until another node takes over"
  hosts: "{{ raft_group | default('raft') }}"
  gather_facts: false
  vars:
    seconds: 120
    free_mb: 0
    root_disk: false
    catch_up: 20
  drill:
    id: disk-full-leader
    suite: {level: thorough, opt_in: [damage-data]}
    requires: [data-disk]
    evidence: {acknowledged_during: 0}    # the fault ends with the failover
  tasks:
    - name: Fill the disk of the leader
      raft_fill_disk:
        node: leader
        free_mb: "{{ free_mb }}"
        root_disk: "{{ root_disk }}"
      register: stopped

    - name: Keep the disk full, because the first writes can fit into allocated blocks
      pause:
        seconds: "{{ [20, seconds | float / 2] | min }}"

    - name: Wait for a failover, which is not needed if the leader keeps accepting writes
      raft_wait:
        for: failover
        node: "{{ stopped.node }}"
        timeout: "{{ [seconds | float - 20, seconds | float / 2] | max }}"

    - name: Free the space
      raft_heal:

    - import_tasks: steps/recover.yml
