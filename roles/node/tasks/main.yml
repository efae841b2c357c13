# Installs a node's files on its host, for any system whose adapter has the `deploy` part. Nothing is started or
# stopped, so a running node picks up the changes at its next restart.
- name: Check all nodes and hosts before anything is touched
  raft_check:
    system: "{{ node_role_system | default(omit) }}"    # set by the role of a product

- name: Install the program
  raft_install:
  notify: say when it takes effect

- name: Write the configuration
  raft_config:
  notify: say when it takes effect

- name: Write the unit of systemd
  raft_unit:
  when: raft_service_manager | default('none') == 'systemd'
  notify: say when it takes effect
