redis:
  replicas-differ:
    critical: 10.77.101.12
    evidence:
    - 10.77.101.12 has 0 keys without a TTL (db0) in the data set, but 10.77.101.11 and 10.77.101.13 have 1 keys without a TTL (db0) at the same
      offset 7914 of replication ID 3a93997b
    refuses: node-loss, failover
    fix_restarts: true
    blocks_restarts: true
redis-sentinel: {}
