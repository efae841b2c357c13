# Recommended changes of RobustMQ's settings. docs/reference/description-keys.md documents the keys.
#
# The variables are `version`, `topic_replicas` and `storage_nodes` (the number of nodes with the role `engine`). The election
# timeouts cannot be configured.
recommendations:
  topic-replicas:
    setting: runtime.default_topic_replica_num
    current: topic_replicas
    when: topic_replicas < 2
    requires:
      two nodes can store a new topic while another node is down: storage_nodes >= 3
    proposed: "2"
    symptom: {check: message-flow, after: [kill, stop, pause, partition]}
    trade_off: each message is stored on two nodes, and a topic can be created only while two nodes are up
    how: >-
      set it in server.toml, or set `robustmq_topic_replicas: 2` if raftfleet deploys RobustMQ. While all nodes are healthy and there
      are few writes, restart one node at a time, the leaders last, and wait until each has caught up. Existing topics keep one
      replica. Move their clients to new topics, and delete an old topic only after you have verified that its messages were consumed
      or copied
