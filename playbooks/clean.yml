# Stop every node and empty its data directories, so that the next start creates a new cluster. With --limit, only the
# selected nodes are stopped and wiped.
#
# Only directories that contain raftfleet's marker file are emptied. The binary, configuration and logs are kept.
- import_playbook: stop.yml

- name: Wipe
  hosts: "{{ raft_group | default('raft') }}"
  gather_facts: false
  tasks:
    - name: Empty the data directories of every node
      raft_wipe:
        node: "{{ ansible_play_hosts }}"
