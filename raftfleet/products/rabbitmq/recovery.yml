rebuild: >-
  stop the node, and run `rabbitmqctl forget_cluster_node NODE` on another node. Rename its data directory, which loses its classic
  queues, start it and run `rabbitmqctl join_cluster PEER`. Then run `rabbitmq-queues grow NODE all`
