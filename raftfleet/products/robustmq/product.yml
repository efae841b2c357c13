oldest_release: RobustMQ 0.4
messaging_driver: {name: mqtt, class_name: MqttClient, library: paho.mqtt}
standard_client:
  assumes: >-
    your application moves to the next broker after a connection error or a timeout, which paho-mqtt does not do by itself. It also assumes
    that your topics have the same leaders as the client's. A topic that a lost node leads stalls for `meta_runtime.heartbeat_timeout_ms` or longer
  class_name: MqttPublisher
  port: mqtt
  publishes: mqtt
  advice:
    cannot connect: It waited for a broker to accept its session, which needs the leaders of the Raft groups
    "": >-
      It waited for its topics to get new leaders. That takes `meta_runtime.heartbeat_timeout_ms`, and needs a
      `runtime.default_topic_replica_num` of at least 2
# The topics of these clients get the cluster's default number of replicas.
doomed_clients: {standard: [unreplicated-topics], mqtt: [unreplicated-topics]}
log_analysis:
  known_defects: [snapshot-empty, stale-cache, exit-during-start]
  observation_period: 30   # the leader then unregisters a node that sends no heartbeats
compared_settings:
  timeouts: ["*heartbeat*", "*raft*"]
  durability: ["*replica*"]
  identifiers: [cluster_name, meta_addrs.*]
build: {binary: robustmq_binary, release: robustmq_release}
demo:
  needs:
    "{{ robustmq_binary }}": download or build RobustMQ and pass `-e robustmq_binary=/path/to/broker-server`
  systemd: false
  disk_mb: 1500
manual_start:
  environment: [(ROBUST|RAFTFLEET|AWS_|TOKIO_).*, proxy]
clean_start:
  data: [_rocksdb, _snapshot]
  other_data: ["*/[0-9]*.msg"]
  obstacle: (ROBUST_MQ_SERVER_\w*DATA_PATH)
