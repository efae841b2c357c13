# Recommended changes of Kafka's broker settings. docs/reference/description-keys.md documents the keys.
#
# The variables are `brokers` (their number), `kafka_replication_factor`, `kafka_min_insync_replicas`,
# `kafka_unclean_election` and `kafka_fewest_replicas`. A variable is undefined if the broker did not report its value. A drill's
# topic has settings of its own, so these rules follow from the configuration and not from a drill's result.
recommendations:
  min-insync-replicas:
    setting: min.insync.replicas
    current: kafka_min_insync_replicas
    when: kafka_min_insync_replicas == 1
    requires:                       # a topic with two replicas would refuse messages during every restart of a broker
      the cluster has at least three brokers: brokers >= 3
      new topics get at least three replicas: kafka_replication_factor >= 3
      every existing topic has at least three replicas: kafka_fewest_replicas >= 3
    proposed: "2"
    risk: >-
      even with acks=all, a leader whose followers are out of sync acknowledges messages alone, and they are lost if its
      host then loses power
    trade_off: a partition with only one in-sync replica refuses messages with acks=all, so topics need three replicas
    how: >-
      first check that `offsets.topic.replication.factor` is at least 3, and that the topics which ACLs hide from raftfleet have three
      replicas too. Then set it in server.properties, and restart one broker at a time, each only while no partition is under-replicated.
      A cluster that was created with Kafka 4.1 or later ignores that change, so set it there for each topic with `kafka-configs.sh`. Do
      not change the cluster-wide default on Kafka 4.1.0, because nodes can fail to restart afterwards (see docs/products/kafka.md)
