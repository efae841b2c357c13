# Installs a node's files on its host. Nothing is started or stopped, so a running node picks up the changes at its next
# restart.
- import_role:
    name: node
  vars: {node_role_system: robustmq}

- include_tasks: certificates.yml
