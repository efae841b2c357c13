nats:
  quorum-in-one-zone:
    critical: 10.77.186.11, 10.77.186.12, 10.77.186.13
    evidence:
    - 'losing zone a would cost the cluster its quorum: 0 of 3 voters would remain, 2 needed'
  stream-not-replicated:
    critical: 10.77.186.11, 10.77.186.12, 10.77.186.13
    evidence:
    - '10.77.186.11, 10.77.186.12: the stream SHOP/pair has num_replicas=2 and file storage'
    - '10.77.186.13: the stream SHOP/sessions has num_replicas=1 and memory storage'
  stream-lost-at-restart:
    critical: 10.77.186.13
    evidence:
    - the stream SHOP/sessions is stored only in the memory of this server
    refuses: restart
    blocks_restarts: true
  stream-missing-peers:
    critical: 10.77.186.12, 10.77.186.13
    evidence:
    - the stream SHOP/short has num_replicas=3, but is stored only on n2, n3
    refuses: node-loss
    blocks_restarts: true
  consumer-not-replicated:
    critical: 10.77.186.12
    evidence:
    - the consumer SHOP/jobs/single has num_replicas=1
  stream-in-one-zone:
    critical: 10.77.186.11, 10.77.186.12, 10.77.186.13
    evidence:
    - at least half of the replicas of SHOP/cache are in zone a
    - '10.77.186.13, 10.77.186.12: at least half of the replicas of SHOP/short are in zone a'
    - at least half of the replicas of SHOP/orders are in zone a
    - '10.77.186.13, 10.77.186.11, 10.77.186.12: at least half of the replicas of SHOP/jobs are in zone a'
    fix_restarts: true
  invalid-configuration:
    warning: 10.77.186.12
    evidence:
    - 'nats-server: /etc/nats-server.conf:23:1: unknown field "no_such_key"'
    refuses: restart
    blocks_restarts: true
  settings-differ:
    warning: 10.77.186.11, 10.77.186.12, 10.77.186.13
    evidence:
    - max_payload is 1048576 on 10.77.186.11, 10.77.186.12; 2097152 on 10.77.186.13
    fix_restarts: true
  known-defects:
    warning: 10.77.186.11, 10.77.186.12, 10.77.186.13
    evidence:
    - 'nats-server#7564 affects 2.14.10: acknowledged messages are lost when all nodes lose power (set `sync_interval: always`)'
    fix_restarts: true
  stream-in-memory:
    warning: 10.77.186.11, 10.77.186.12, 10.77.186.13
    evidence:
    - SHOP/cache is stored in memory
    - SHOP/jobs/volatile is stored in memory
    refuses: restart-all
  placement-tags-unmatched:
    warning: 10.77.186.11, 10.77.186.12, 10.77.186.13
    evidence:
    - the stream SHOP/jobs needs 3 servers with the tags ssd
  sync-interval-over-objective:
    warning: 10.77.186.11, 10.77.186.12, 10.77.186.13
    evidence:
    - sync_interval is 120 s, and max_data_loss is 0.0 s
    fix_restarts: true
  jetstream-storage-limit:
    warning: 10.77.186.11, 10.77.186.12, 10.77.186.13
    evidence:
    - '10.77.186.11, 10.77.186.12: 937.56 KB of max_memory_store (1.00 MB) are used'
    - '10.77.186.13: 937.60 KB of max_memory_store (1.00 MB) are used'
    fix_restarts: true
  stream-nearly-full:
    warning: 10.77.186.11, 10.77.186.12, 10.77.186.13
    evidence:
    - the stream SHOP/jobs has reached 90% of its limit
  routes-incomplete:
    warning: 10.77.186.13
    evidence:
    - the server has routes to 2 of 2 servers, and its configuration lists 1
  configuration-not-loaded:
    warning: 10.77.186.12
    evidence:
    - /etc/nats-server.conf was modified after the server loaded it
