etcd:
  cluster-split: unchecked
  replicas-differ: unchecked
  peer-unreachable: unchecked
  cannot-rejoin: unchecked
  data-lost-at-stop: unchecked
  start-would-fail: unchecked
  start-at-risk: unchecked
  start-at-risk-after-reboot: unchecked
  start-conflicts-with-state: unchecked
  binary-replaced: unchecked
  pending-changes: unchecked
  certificate-expiry: unchecked
  versions-differ: unchecked
  open-files: unchecked
  known-defects:
    warning: 10.77.72.11, 10.77.72.12
    evidence:
    - 'etcd#15247 affects 3.4.23: a leader whose disk hangs revokes leases that were renewed (it is fixed in 3.4.31)'
    - 'etcd#15271 affects 3.4.23: a watch repeats old revisions after its member has caught up from a snapshot (it is fixed in 3.4.25)'
    - 'etcd#20418 affects 3.4.23: after a member was paused, a linearizable read can return stale data (it is fixed in 3.4.42)'
    fix_restarts: true
  alarm-active: unchecked
  backend-quota: unchecked
  quota-exceeded-after-restart: unchecked
  no-compaction: unchecked
  data-not-found-at-restart: unchecked
  config-file-changed: unchecked
  pre-vote: unchecked
  fsync: unchecked
  quorum-on-one-host:
    critical: 10.77.72.11, 10.77.72.12
    evidence:
    - 'losing host 10.77.72.11 would cost the cluster its quorum: 1 of 2 voters would remain, 2 needed'
    - 'losing host 10.77.72.12 would cost the cluster its quorum: 1 of 2 voters would remain, 2 needed'
  node-down:
    critical: 10.77.72.13
    evidence:
    - the node's process is not running
    refuses: node-loss
    blocks_restarts: true
