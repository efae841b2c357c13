# Recommended changes of Kafka's broker settings. docs/recommendations.md documents the keys.
#
# The variables are `brokers` (their number), `kafka_replication_factor`, `kafka_min_insync_replicas` and
# `kafka_unclean_election`. A variable is undefined if the broker did not report its value. A drill's topic has settings of
# its own, so these rules follow from the configuration and not from a drill's result.
recommendations:
  replication-factor:
    setting: default.replication.factor
    current: kafka_replication_factor
    when: kafka_replication_factor == 1 and brokers >= 3
    proposed: "3"
    risk: a topic that is created with this default has one copy, so its partitions are unavailable while their broker is down
    trade_off: each message takes three times the disk space, and is sent to two more brokers
    how: >-
      set it in server.properties, and restart one broker at a time. Existing topics need kafka-reassign-partitions.sh

  min-insync-replicas:
    setting: min.insync.replicas
    current: kafka_min_insync_replicas
    when: kafka_min_insync_replicas == 1 and brokers >= 3
    proposed: "2"
    risk: >-
      even with acks=all, a leader whose followers are out of sync acknowledges messages alone, and they are lost if its
      host then loses power
    trade_off: a partition with only one in-sync replica refuses messages with acks=all, so topics need three replicas
    how: run `kafka-configs.sh --alter --entity-type brokers --entity-default --add-config min.insync.replicas=2`

  unclean-election:
    setting: unclean.leader.election.enable
    current: kafka_unclean_election
    when: kafka_unclean_election
    proposed: "false"
    risk: a replica that is missing acknowledged messages can become leader, and the other replicas then delete these messages
    trade_off: a partition stays unavailable until one of its in-sync replicas returns
    how: run `kafka-configs.sh --alter --entity-type brokers --entity-default --add-config unclean.leader.election.enable=false`
