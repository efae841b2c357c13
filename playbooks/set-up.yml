# Set up externally managed nodes (`raft_service`, `raft_commands`) by applying the role named in raft_role.
- name: Set up
  hosts: "{{ raft_group | default('raft') }}"
  gather_facts: false
  tasks:
    - name: Apply the role named in raft_role
      include_role:
        name: "{{ raft_role }}"
