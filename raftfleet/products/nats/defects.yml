# The known defects of NATS. Where the first affected release is not published, `first` is the oldest in which the defect was reproduced.
defects:
  nats-server#4320:
    link: https://github.com/nats-io/nats-server/issues/4320
    symptom: two concurrent compare-and-swap operations on the same revision can both succeed
    versions: [{first: 2.9.10, fixed: 2.9.21}]
    trigger: normal-operation
    checks: [reads-and-writes-in-order]
  nats-2.9-skipped-messages:    # no upstream report is known; docs/products/nats.md describes it
    symptom: if a stream has rejected writes, a restarted leader skips acknowledged messages, which its replica then does not have
    versions: [{first: 2.9.25, last: 2.9.25}]
    workaround: upgrade to a current release. It did not occur in 2.14.10
    checks: [writes-survive, stores-equal, converges]
    requires: [leader]
    faults: [raft_stop, raft_kill]
  nats-2.9-counted-rejections:    # no upstream report is known; docs/products/nats.md describes it
    symptom: if a stream has rejected conditional writes, a restarted server can count them, and stays ahead of the other replicas
    versions: [{first: 2.9.10, last: 2.9.10}]
    workaround: upgrade to a current release. It did not occur in 2.14.10
    checks: [converges]
    faults: [raft_kill]
  nats-server#5054:
    link: https://github.com/nats-io/nats-server/pull/5054
    symptom: while a key is updated continuously, a restarted server cannot apply the missed entries and drops its log
    versions: [{first: 2.10.10, fixed: 2.10.11}]
    checks: [logs-clean]
    requires: [same-node]
    faults: [raft_stop, raft_kill]
  nats-server#6888:
    link: https://github.com/nats-io/nats-server/issues/6888
    symptom: a stream is lost if all nodes are killed soon after its creation
    versions: [{first: 2.10.22, fixed: 2.10.23}]
    checks: [progress]
    requires: [all-nodes]
    faults: [raft_kill]
  nats-server#7564:
    link: https://github.com/nats-io/nats-server/issues/7564
    symptom: acknowledged messages are lost when all nodes lose power
    versions: [{first: 2.10.0}]
    when: not nats_sync_always
    workaround: "set `sync_interval: always`"
    checks: [writes-survive]
    requires: [all-nodes]
    faults: [raft_power_off, raft_reset_host]
