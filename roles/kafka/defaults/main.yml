# An Apache Kafka node in KRaft mode, as a test cluster for drills in a sandbox. Its host needs Java 17:
#
#   apt-get install --no-install-recommends default-jre-headless
#
# Each host sets raft_node_id, which becomes its node.id.

# A directory on the controller with Kafka's jars, such as `libs` of a Kafka download. They are copied to /opt/kafka/libs.
kafka_jars: ""
# A small heap and one simple compiler, because all nodes share the machine.
kafka_java_options: -Xmx256m -Xmn96m -XX:+UseSerialGC -XX:TieredStopAtLevel=1
kafka_cluster_id: cmFmdGZsZWV0LWthZmthIQ
# Additional server.properties settings, for example {log.flush.interval.messages: 1}.
kafka_config: {}

# Drills also read the variables below, with the same defaults. For a cluster of your own, they read the values from each
# node's properties file and from the running brokers, so the inventory only needs kafka_user and kafka_password.
kafka_roles: broker,controller        # process.roles
kafka_client_port: 9092
kafka_controller_port: 9093
kafka_data_dir: /var/lib/kafka        # log.dirs
kafka_session_timeout: 9000           # broker.session.timeout.ms
kafka_heartbeat_interval: 2000        # broker.heartbeat.interval.ms
kafka_fetch_timeout: 2000             # controller.quorum.fetch.timeout.ms
kafka_election_timeout: 1000          # controller.quorum.election.timeout.ms
kafka_election_backoff: 1000          # controller.quorum.election.backoff.max.ms
kafka_replication_factor: 1           # default.replication.factor
kafka_min_insync_replicas: 1          # min.insync.replicas
kafka_unclean_election: false         # unclean.leader.election.enable

# Only drills read these variables.
kafka_logs: output                    # or the path of server.log
kafka_other_ports: []                 # the ports of further listeners, which a network partition also blocks
kafka_voters: []                      # the node IDs in controller.quorum.voters; by default, all controllers
kafka_client_sasl: ""                 # the listener's SASL mechanism: PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512
kafka_controller_sasl: ""
kafka_user: ""
kafka_password: ""
