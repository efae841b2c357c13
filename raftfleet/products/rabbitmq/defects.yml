# The known defects of RabbitMQ. Where the first affected release is not published, `first` is the oldest in which the defect was reproduced.
defects:
  rabbitmq-server#14589:
    link: https://github.com/rabbitmq/rabbitmq-server/pull/14589
    symptom: after a partition, a publisher that kept its connection to the partitioned node gets no more confirmations
    versions: [{first: 4.1.3, fixed: 4.1.5}]
    checks: [message-flow]
    faults: [raft_partition]
