# Kill every node and empty its data directories, so that the next start creates a new cluster. With --limit, only the
# selected nodes are killed and wiped.
#
# Risk (high): kills all nodes and deletes all their data.
#
# Only directories that contain raftfleet's marker file are emptied. Of etcd and RobustMQ nodes that were started by
# hand, only the product's own data files are deleted. The binary, configuration and logs are kept.
- name: Wipe
  hosts: "{{ raft_group | default('raft') }}"
  gather_facts: false
  tasks:
    - name: Check that the data of every node can be deleted
      raft_wipe:
        node: "{{ ansible_play_hosts }}"
      check_mode: true
      changed_when: false

    - name: Kill every node that is up    # a graceful stop can hang, and would only save data that is deleted next
      raft_kill:
        node: "{{ ansible_play_hosts }}"
      register: killed
      failed_when: not killed.exited | default(false)

    - name: Empty the data directories of every node
      raft_wipe:
        node: "{{ ansible_play_hosts }}"
