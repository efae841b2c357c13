# The known defects of Patroni. Where the first affected release is not published, `first` is the oldest in which the defect was reproduced.
defects:
  patroni#2689:
    link: https://github.com/patroni/patroni/pull/2689
    symptom: a deposed leader can reacquire the lock, which loses the writes of the new leader
    versions: [{first: 3.0.2, last: 3.0.2}]
    when: dcs_kind not in ['raft', 'etcd']    # these renew the lock only if it has the node's name
    workaround: upgrade Patroni
    checks: [one-leader-per-term, writes-survive, converges]
    requires: [leader]
    faults: [raft_pause, raft_partition]
  patroni#2787:
    link: https://github.com/patroni/patroni/pull/2787
    symptom: in synchronous mode, writes are lost if the old leader resumes while the new leader is paused
    versions: [{first: 3.0.4, fixed: 3.1.0}]
    when: patroni_mode != 'asynchronous'
    checks: [writes-survive]
    requires: [leader]
    faults: [raft_pause]
  patroni#3102:
    link: https://github.com/patroni/patroni/issues/3102
    symptom: when the leader's disk is full, PostgreSQL stops and no replica is promoted
    versions: [{first: 3.0.2, last: 3.0.2}]
    checks: [progress]
    requires: [leader]
    faults: [raft_fill_disk]
  patroni#3318:
    link: https://github.com/patroni/patroni/pull/3318
    symptom: after a partition, nodes read an outdated leader lock from the returning etcd member, and the old leader is promoted again
    versions: [{first: 3.0.2, fixed: 3.3.7}, {first: 4.0.0, fixed: 4.0.6}]
    when: dcs_kind in ['etcd', 'etcd3']
    workaround: enable pre-vote in etcd, which makes it less likely
    checks: [one-leader-per-term, writes-survive, converges]
    faults: [raft_partition]
