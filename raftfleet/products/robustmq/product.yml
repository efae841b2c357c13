messaging_driver: {name: mqtt, class_name: MqttClient, library: paho.mqtt}
compared_settings:
  timeouts: ["*heartbeat*", "*raft*"]
  durability: ["*replica*"]
  identifiers: [cluster_name, meta_addrs.*]
demo:
  needs:
    "{{ robustmq_binary }}": download or build RobustMQ and pass `-e robustmq_binary=/path/to/broker-server`
  systemd: false
  disk_mb: 1500
