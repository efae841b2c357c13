patroni:
  peer-unreachable: unchecked
  cannot-rejoin: unchecked
  file-lost-at-reboot: unchecked
  start-would-fail: unchecked
  start-at-risk: unchecked
  start-at-risk-after-reboot: unchecked
  start-conflicts-with-state: unchecked
  duplicate-identity: unchecked
  missing-file: unchecked
  pending-changes:
    warning: 10.77.243.12
    evidence:
    - max_files_per_process is 500 in the configuration of Patroni or PostgreSQL, but 1000 in the running process
    - work_mem is 70mb in the configuration of Patroni or PostgreSQL, but 4mb in the running process
    fix_restarts: true
  setting-not-in-effect: unchecked
  certificate-expiry:
    critical: 10.77.243.13
    evidence:
    - the certificate CN=n3 (/etc/tls/server.crt, port 5432) expires on 2027-01-02
    fix_restarts: true
  known-defects:
    warning: 10.77.243.11, 10.77.243.12, 10.77.243.13
    evidence:
    - 'patroni#3102 affects 3.0.2 with PostgreSQL 15.18: when the leader''s disk is full, PostgreSQL stops and no replica is promoted (no fixed
      release is known)'
    - '10.77.243.12, 10.77.243.13: patroni#2689 affects 3.0.2 with PostgreSQL 15.18: a deposed leader can reacquire the lock, which loses the
      writes of the new leader (upgrade Patroni)'
    - '10.77.243.12, 10.77.243.13: patroni#3318 affects 3.0.2 with PostgreSQL 15.18: after a partition, nodes read an outdated leader lock from
      the returning etcd member, and the old leader is promoted again (it is fixed in 3.3.7, or enable pre-vote in etcd, which makes it less likely)'
    fix_restarts: true
  delayed-replica-stranded: unchecked
  no-watchdog:
    warning: 10.77.243.12, 10.77.243.13
    evidence:
    - watchdog.mode is off
    fix_restarts: true
  late-demotion: unchecked
  single-dcs-endpoint:
    warning: 10.77.243.13
    evidence:
    - etcd3 has the single endpoint 10.77.243.11:2379
    fix_restarts: true
  dcs-not-audited:
    warning: 10.77.243.12, 10.77.243.13
    evidence:
    - '10.77.243.12: Patroni uses etcd3 at 10.77.243.11:2379, 10.77.243.12:2379, 10.77.243.13:2379, which the inventory does not include'
    - '10.77.243.13: Patroni uses etcd3 at 10.77.243.11:2379, which the inventory does not include'
  archive-command-unusable: unchecked
  script-unusable: unchecked
  cannot-rewind: unchecked
  peer-login-fails:
    warning: 10.77.243.12
    evidence:
    - 'the replication login to n1 fails: the password of replicator is wrong or has expired, or the role does not exist'
    - 'the replication login to n3 fails: the password of replicator is wrong or has expired, or the role does not exist'
    - also replication on n1, replication on n3
    refuses: failover, restart, partition, leader-crash
    blocks_restarts: true
  configuration-not-reloadable:
    warning: 10.77.243.13
    evidence:
    - '/var/lib/postgresql/orders/pg_hba.conf line 6: end-of-line before role specification'
  wal-not-retained: unchecked
  invalid-configuration:
    warning: 10.77.243.11
    evidence:
    - /etc/patroni/config.yml is empty or not valid YAML
    refuses: restart
    blocks_restarts: true
  settings-differ:
    warning: 10.77.243.11, 10.77.243.12, 10.77.243.13
    evidence:
    - ssl is off on 10.77.243.11, 10.77.243.12; on on 10.77.243.13
