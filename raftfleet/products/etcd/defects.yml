# The known defects of etcd. Where the first affected release is not published, `first` is the oldest in which the defect was reproduced.
defects:
  etcd#13766:
    link: https://github.com/etcd-io/etcd/issues/13766
    symptom: a member that crashes under high load can miss committed writes and diverge from the other members
    versions: [{first: 3.5.0, fixed: 3.5.3}]
    checks: [stores-equal, writes-survive]
    faults: [raft_kill, raft_power_off, raft_reset_host]
  etcd#14370:
    link: https://github.com/etcd-io/etcd/issues/14370
    symptom: a single node can lose an acknowledged write in a crash
    versions: [{fixed: 3.4.21}, {first: 3.5.0, fixed: 3.5.5}]
    when: cluster_size == 1
    checks: [writes-survive]
    faults: [raft_kill, raft_power_off, raft_reset_host]
  etcd#14571:
    link: https://github.com/etcd-io/etcd/issues/14571
    symptom: with authentication, a new member can miss the writes of users other than root
    versions: [{first: 3.5.0, fixed: 3.5.6}]
    when: exposition is not search('(?m)^etcd_debugging_auth_revision [01]$')    # no user or role was ever added
    checks: [stores-equal, writes-survive]
    faults: [raft_member]
  etcd#14685:
    link: https://github.com/etcd-io/etcd/pull/14685
    symptom: a member that crashes during defragmentation can diverge from the other members
    versions: [{first: 3.5.0, fixed: 3.5.6}]
    requires: [in-maintenance]
    checks: [stores-equal, watches-complete]
    faults: [raft_kill]
  etcd#15247:
    link: https://github.com/etcd-io/etcd/issues/15247
    symptom: a leader whose disk hangs revokes leases that were renewed
    versions: [{first: 3.4.0, fixed: 3.4.31}, {first: 3.5.0, fixed: 3.5.13}]
    checks: [locks-hold]
    requires: [leader]
    faults: [raft_disk, raft_cpu_load]
  etcd#15271:    # to provoke it, set `snapshot-count: 1000` and run `isolate-follower -e write_rate=1000 -e seconds=25`
    link: https://github.com/etcd-io/etcd/issues/15271
    symptom: a watch repeats old revisions after its member has caught up from a snapshot
    versions: [{first: 3.4.0, fixed: 3.4.25}, {first: 3.5.0, fixed: 3.5.8}]
    checks: [watches-complete]
    faults: [raft_partition]
  etcd#19557:
    link: https://github.com/etcd-io/etcd/issues/19557
    symptom: after learners were promoted, members can fail to start with etcd 3.6
    versions: [{first: 3.5.1, fixed: 3.5.20}]
    checks: [upgraded]
    faults: [raft_upgrade]
  etcd#20418:
    link: https://github.com/etcd-io/etcd/issues/20418
    symptom: after a member was paused, a linearizable read can return stale data
    versions: [{first: 3.4.20, fixed: 3.4.42}, {first: 3.5.0, fixed: 3.5.28}, {first: 3.6.0, fixed: 3.6.9}]
    checks: [reads-and-writes-in-order]
    faults: [raft_pause]
  etcd#20967:
    link: https://github.com/etcd-io/etcd/issues/20967
    symptom: removed members can reappear after an upgrade to etcd 3.6
    versions: [{first: 3.5.0, fixed: 3.5.26}]
    checks: [upgraded, membership-unchanged, converges]
    faults: [raft_upgrade]
