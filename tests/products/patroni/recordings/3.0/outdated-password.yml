patroni:
  accounts-differ:
    warning: 10.77.39.11, 10.77.39.12
    evidence:
    - the role reports has one password on 10.77.39.11, and another on 10.77.39.12
  known-defects:
    warning: 10.77.39.11, 10.77.39.12, 10.77.39.13
    evidence:
    - 'patroni#2689 affects 3.0.2 with PostgreSQL 15.18: a deposed leader can reacquire the lock, which loses the writes of the new leader (upgrade
      Patroni)'
    - 'patroni#3102 affects 3.0.2 with PostgreSQL 15.18: when the leader''s disk is full, PostgreSQL stops and no replica is promoted (no fixed
      release is known)'
    - 'patroni#3318 affects 3.0.2 with PostgreSQL 15.18: after a partition, nodes read an outdated leader lock from the returning etcd member,
      and the old leader is promoted again (it is fixed in 3.3.7, or enable pre-vote in etcd, which makes it less likely)'
    fix_restarts: true
  no-watchdog:
    warning: 10.77.39.11, 10.77.39.12, 10.77.39.13
    evidence:
    - watchdog.mode is off
    fix_restarts: true
