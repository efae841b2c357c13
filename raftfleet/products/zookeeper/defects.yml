# The known defects of ZooKeeper. Where the first affected release is not published, `first` is the oldest in which the defect was reproduced.
defects:
  ZOOKEEPER-2332:
    link: https://github.com/apache/zookeeper/pull/2141
    symptom: a server whose disk was full can be left with an empty transaction log, and then cannot start
    versions: [{last: 3.8.4, fixed: 3.9.3}, {first: 3.9.0, fixed: 3.9.3}]
    checks: [starts]
    requires: [same-node]
    faults: [raft_fill_disk]
  ZOOKEEPER-4925:
    link: https://github.com/apache/zookeeper/pull/2254
    symptom: if a restarted server soon becomes leader, the next server to rejoin is missing writes
    versions: [{first: 3.9.3, fixed: 3.9.4}]
    checks: [stores-equal, writes-survive]
    faults: [raft_stop, raft_kill]
