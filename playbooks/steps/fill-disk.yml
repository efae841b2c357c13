# Fill a node's data disk temporarily, and restart the node if it does not recover.
#
# Inputs: victim (a node name or selector), seconds, free_mb, root_disk, catch_up (seconds allowed for recovery).
- name: "Fill the disk of {{ victim }} for {{ seconds }} s"
  raft_fill_disk:
    node: "{{ victim }}"
    free_mb: "{{ free_mb }}"
    root_disk: "{{ root_disk }}"
    seconds: "{{ seconds }}"
  register: stopped

- import_tasks: recover.yml
