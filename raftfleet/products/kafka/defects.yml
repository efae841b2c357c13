# The known defects of Kafka. Where the first affected release is not published, `first` is the oldest in which the defect was reproduced.
defects:
  KAFKA-15489:
    link: https://github.com/apache/kafka/pull/14428
    symptom: a partitioned controller remains active after the others have elected a new one
    versions: [{fixed: 3.7.0}]
    checks: [leader-steps-down]
    requires: [leader]
    faults: [raft_partition]
  KAFKA-16814:
    link: https://github.com/apache/kafka/pull/16165
    symptom: a broker that crashes while a partition is being created can fail to start again
    versions: [{first: 3.7.0, fixed: 3.7.1}]
    checks: [starts]
    requires: [same-node]
    faults: [raft_kill]
