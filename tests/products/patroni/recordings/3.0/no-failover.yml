patroni:
  failover-paused:
    critical: 10.77.243.11, 10.77.243.12, 10.77.243.13
    evidence:
    - the cluster is paused
    refuses: node-loss
    blocks_restarts: true
  no-failover-candidate:
    critical: 10.77.243.11, 10.77.243.12
    evidence:
    - '10.77.243.11 cannot be promoted: tagged nofailover'
    - 10.77.243.12 is 2.01 MB behind, more than maximum_lag_on_failover
    refuses: failover
    blocks_restarts: true
  replica-not-streaming:
    critical: 10.77.243.11, 10.77.243.12
    evidence:
    - its WAL receiver is not connected
    refuses: failover
    blocks_restarts: true
  peer-login-fails:
    critical: 10.77.243.11, 10.77.243.12, 10.77.243.13
    evidence:
    - '10.77.243.11, 10.77.243.13: the replication login to n2 fails: role "replicator" is not permitted to log in'
    - '10.77.243.12, 10.77.243.13: the replication login to n1 fails: role "replicator" is not permitted to log in'
    - '10.77.243.11, 10.77.243.12: the replication login to n3 fails: role "replicator" is not permitted to log in'
    - also replication on n2, replication on n3, replication on n1
    refuses: failover, restart, partition, leader-crash
    blocks_restarts: true
  start-conflicts-with-state:
    warning: 10.77.243.12
    evidence:
    - the kind of the DCS is not set, but etcd3 in the leader's configuration
    refuses: restart
    blocks_restarts: true
  invalid-configuration:
    warning: 10.77.243.12, 10.77.243.13
    evidence:
    - '10.77.243.12: Patroni''s configuration does not set a DCS'
    - '10.77.243.13: /var/lib/postgresql/orders/postgresql.auto.conf line 3: work_mem: setting could not be applied'
    refuses: restart
    blocks_restarts: true
  settings-differ:
    warning: 10.77.243.11, 10.77.243.12, 10.77.243.13
    evidence:
    - archive_command is a command with the checksum 4cf7 on 10.77.243.11; a command with the checksum b5be on 10.77.243.12, 10.77.243.13
  known-defects:
    warning: 10.77.243.11, 10.77.243.12, 10.77.243.13
    evidence:
    - 'patroni#2689 affects 3.0.2 with PostgreSQL 15.18: a deposed leader can reacquire the lock, which loses the writes of the new leader (upgrade
      Patroni)'
    - 'patroni#3102 affects 3.0.2 with PostgreSQL 15.18: when the leader''s disk is full, PostgreSQL stops and no replica is promoted (no fixed
      release is known)'
    - '10.77.243.11, 10.77.243.13: patroni#3318 affects 3.0.2 with PostgreSQL 15.18: after a partition, nodes read an outdated leader lock from
      the returning etcd member, and the old leader is promoted again (it is fixed in 3.3.7, or enable pre-vote in etcd, which makes it less likely)'
    fix_restarts: true
  no-watchdog:
    warning: 10.77.243.11, 10.77.243.12, 10.77.243.13
    evidence:
    - watchdog.mode is off
    fix_restarts: true
  primary-does-not-archive:
    warning: 10.77.243.13
    evidence:
    - 'the primary does not archive WAL, unlike 10.77.243.11: its archive_mode is off, or its archive_command does nothing'
