# Deploy the current host's node as configured by the inventory and `-e` variables.
- name: Install the binary
  raft_install:
  when: &ours raft_service is not defined and raft_container is not defined and raft_commands is not defined

- name: Write the configuration
  raft_config:
  when: *ours

- name: Write the systemd unit
  raft_unit:
  when: raft_service_manager | default('none') == 'systemd'

- name: Apply the role named in raft_role
  include_role:
    name: "{{ raft_role }}"
  when: raft_role is defined
