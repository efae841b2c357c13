# Disk full: fill a node's data disk temporarily. The node must recover when the space is freed.
#
# Risk (high): fills a node's disk, which can damage its data.
#
# The other nodes must keep serving. The target node is allowed to exit or to lag during the fault. Log in as root if the
# login user's home directory is on the same disk.
#
#   -e victim=leader        target node: leader, follower, "leader of GROUP", any or a node name (default: follower)
#   -e seconds=60           duration of the fault in seconds (default: 20)
#   -e free_mb=10           megabytes to leave free (default: 0)
#   -e root_disk=true       fill the disk even if it holds the host's root file system
#   -e catch_up=20          seconds that the node has to catch up after the fault before it is restarted (default: 20)
- name: "Disk full: fill the disk of {{ victim }}"
  hosts: "{{ raft_group | default('raft') }}"
  gather_facts: false
  vars:
    victim: follower
    seconds: 20
    free_mb: 0
    root_disk: false
    catch_up: 20
  drill:
    id: disk-full
    suite: {level: thorough, opt_in: [damage-data]}
    requires: [data-disk]
  tasks:
    - import_tasks: steps/fill-disk.yml
