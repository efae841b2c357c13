# etcd needs no tasks other than those of the generic role `node`.
dependencies:
  - {role: node, node_role_system: etcd}
