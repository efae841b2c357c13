# The JUnit cases that 1.0.0 passed without evidence or without their warning, by journal and new child element.
etcd-endpoints:
  skipped: [leader-moves, membership-agrees, membership-unchanged, one-leader-per-term, terms-monotonic, applied-monotonic,
    applied-within-log, cache-agrees, node-list-complete]
etcd-kubernetes:
  skipped: [cache-agrees, node-list-complete]
etcd-load:
  skipped: [cache-agrees, node-list-complete]
etcd-watches-locks:
  skipped: [cache-agrees, node-list-complete]
galera-crash:
  skipped: [leader-moves, failover-in-interval, membership-agrees, membership-unchanged, one-leader-per-term, terms-monotonic,
    applied-within-log, cache-agrees, node-list-complete]
nats-messaging:
  skipped: [failover-in-interval, converges, membership-agrees, membership-unchanged, one-leader-per-term, terms-monotonic,
    applied-monotonic, applied-within-log, bystanders-alive, progress, stores-equal, writes-survive, cache-agrees, node-list-complete,
    logs-clean]
patroni-dcs:
  skipped: [membership-agrees, membership-unchanged, applied-within-log, cache-agrees, node-list-complete, logs-clean]
redis-switchover:
  skipped: [membership-agrees, membership-unchanged, applied-within-log]
  system-out: [writes-survive, reads-current]
robustmq-upgrade:
  skipped: [upgraded, failover-in-interval]
vault-crash:
  skipped: [membership-agrees, membership-unchanged, one-leader-per-term, terms-monotonic, applied-within-log, stores-equal,
    cache-agrees, node-list-complete, logs-clean]
zookeeper-crash:
  skipped: [membership-agrees, membership-unchanged, applied-within-log, cache-agrees, node-list-complete]
