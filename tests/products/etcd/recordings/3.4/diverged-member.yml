etcd:
  replicas-differ:
    critical: 10.77.148.12
    evidence:
    - 10.77.148.12 has 3 keys in the key space, but 10.77.148.11 and 10.77.148.13 have 4 keys at the same applied index 196
    refuses: node-loss, failover
    fix_restarts: true
    blocks_restarts: true
  known-defects:
    warning: 10.77.148.11, 10.77.148.12, 10.77.148.13
    evidence:
    - 'etcd#15247 affects 3.4.23: a leader whose disk hangs revokes leases that were renewed (it is fixed in 3.4.31)'
    - 'etcd#15271 affects 3.4.23: a watch repeats old revisions after its member has caught up from a snapshot (it is fixed in 3.4.25)'
    - 'etcd#20418 affects 3.4.23: after a member was paused, a linearizable read can return stale data (it is fixed in 3.4.42)'
    fix_restarts: true
