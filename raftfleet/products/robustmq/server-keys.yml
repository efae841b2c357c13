# All keys of RobustMQ's server.toml, by dotted name (version 0.4.11, August 2026).
#
# The broker silently ignores unknown keys, so raftfleet warns about a key that is not in this file, and validates the others.
#
#   kind     text, texts, bool, u16, u32, u64, float, port, directory, directories or file.
#   default  The broker's own default.
#   write    The value that raftfleet writes unless `robustmq_config` overrides it. Without it, the key is omitted.
#   fixed    The key cannot be set directly. The value names the setting that it is derived from.
#   port     The name of the port in drills. `raft_port_offset` is added to its number.
#   role     The node role that listens on the port.
#   secret   The value is masked in everything that raftfleet stores or shows.
#   agree    All nodes of a cluster must have the same value.
#   choices  The only values that the broker accepts. They are case-sensitive.
#   least    The minimum value (default 0). With a lower value the broker exits, or a part of it does not work.

cluster_name: {kind: text, default: robust_mq_cluster_default, fixed: robustmq_cluster_name}
broker_id: {kind: u64, default: 1, fixed: raft_node_id}
broker_ip: {kind: text, fixed: the address of the inventory host}
roles: {kind: texts, default: [broker, meta], write: [meta, broker, engine], choices: [meta, broker, engine]}
grpc_port: {kind: port, default: 1228, write: 1228, port: grpc, role: meta}
# 58080 is in Linux's default ephemeral port range (32768-60999). If an outgoing connection occupies it, the broker
# exits with status 1.
http_port: {kind: port, default: 58080, write: 18080, port: http, role: meta}
meta_addrs: {kind: text, fixed: the inventory group of the cluster}
data_path: {kind: directory, default: ./data, write: ./data/meta}

# The values for broker_network, runtime, io_thread_num and offline_message come from RobustMQ's sample cluster
# configuration. The broker uses different defaults if a section is present but omits these keys.
broker_network.accept_thread_num: {kind: u64, default: 1, write: 1, least: 1}
broker_network.handler_thread_num: {kind: u64, default: 64, write: 64}
broker_network.queue_size: {kind: u64, default: 2000, write: 5000, least: 1}
broker_network.tls_cert: {kind: file, default: ./config/certs/cert.pem, write: ./config/certs/cert.pem, fixed: robustmq_tls_cert}
broker_network.tls_key: {kind: file, default: ./config/certs/key.pem, write: ./config/certs/key.pem, fixed: robustmq_tls_key}

log.log_config: {kind: file, default: ./config/logger.toml, write: ./config/logger.toml, fixed: log.log_path}
log.log_path: {kind: directory, default: ./logs, write: ./logs}

runtime.server_worker_threads: {kind: u64, default: 0}
runtime.channels_per_address: {kind: u64, default: 4, write: 4}
runtime.pprof_enable: {kind: bool, default: false}
# Without a [runtime] section, these two default to 3 and 2. The broker spreads the messages of an MQTT topic over its
# partitions, so only a single partition keeps them in order. `robustmq_topic_replicas` sets the number of replicas.
runtime.default_topic_partition_num: {kind: u32, default: 1, write: 1}
runtime.default_topic_replica_num: {kind: u32, default: 1, write: 2}

llm_client.embedding: {kind: text}
llm_client.embedding_model_path: {kind: text}
llm_client.platform: {kind: text, choices: [open_a_i, open_a_i_resp, gemini, anthropic, fireworks, together, groq, mimo, nebius, xai, deep_seek, zai, big_model, cohere, ollama]}
llm_client.model: {kind: text}
llm_client.token: {kind: text, secret: true}
llm_client.base_url: {kind: text}

cluster_limit.max_network_connection: {kind: u64, default: 100000000}
cluster_limit.max_network_connection_rate: {kind: u32, default: 10000, least: 1}
cluster_limit.max_connection_per_ip: {kind: u64, default: 5000}
cluster_limit.max_admin_http_uri_rate: {kind: u32, default: 50}

admin.username: {kind: text, default: admin}
admin.password: {kind: text, default: admin, secret: true}
admin.jwt_secret: {kind: text, default: robustmq-change-me-in-production, secret: true}
admin.token_ttl_hours: {kind: u64, default: 8}

delay_task.delay_task_queue_num: {kind: u64, default: 8, least: 1}
delay_task.delay_task_handler_concurrency: {kind: u64, default: 2, least: 1}
delay_message.max_retries: {kind: u32, default: 3}
delay_message.initial_retry_delay_sec: {kind: u64, default: 2}

# These heartbeats track broker liveness. They are unrelated to Raft, whose election timing is compiled in.
meta_runtime.heartbeat_timeout_ms: {kind: u64, default: 30000}
meta_runtime.heartbeat_check_time_ms: {kind: u64, default: 1000, least: 1}
meta_runtime.raft_write_timeout_sec: {kind: u64, default: 30}
meta_runtime.offset_raft_group_num: {kind: u32, default: 1, agree: true}
meta_runtime.data_raft_group_num: {kind: u32, default: 1, agree: true}
meta_runtime.group_offset_expire_sec: {kind: u64, default: 604800}
meta_runtime.segment_leader_rebalance_interval_ms: {kind: u64, default: 60000, least: 1}
meta_runtime.segment_leader_rebalance_max_moves: {kind: u32, default: 50}
meta_runtime.meta_worker_threads: {kind: u64, default: 0}

storage_runtime.tcp_port: {kind: port, default: 1779, write: 1779, port: engine, role: engine}
storage_runtime.max_segment_size: {kind: u32, default: 1073741824}
storage_runtime.io_thread_num: {kind: u32, default: 8, write: 4, least: 1}
# The broker's default is an empty list, which makes a node exit with status 1.
storage_runtime.data_path: {kind: directories, default: [], write: [./data/engine]}
storage_runtime.offset_enable_cache: {kind: bool, default: true}
storage_runtime.expire_scan_task_num: {kind: u64, default: 16, least: 1}
storage_runtime.num_replica_fetchers: {kind: u32, default: 4}
storage_runtime.replica_fetch_min_bytes: {kind: u64, default: 1}
storage_runtime.replica_fetch_max_wait_ms: {kind: u64, default: 500}
storage_runtime.replica_fetch_backoff_ms: {kind: u64, default: 1000}
storage_runtime.replica_lag_time_max_ms: {kind: u64, default: 10000}
storage_runtime.metadata_reconcile_interval_ms: {kind: u64, default: 30000, least: 1}
storage_runtime.isr_maintain_interval_ms: {kind: u64, default: 1000, least: 1}

mqtt_runtime.server.tcp_port: {kind: port, default: 1883, write: 1883, port: mqtt, role: broker}
mqtt_runtime.server.tls_port: {kind: port, default: 1885, write: 1885, port: mqtt-tls, role: broker}
mqtt_runtime.server.websocket_port: {kind: port, default: 8083, write: 8083, port: mqtt-ws, role: broker}
mqtt_runtime.server.websockets_port: {kind: port, default: 8085, write: 8085, port: mqtt-wss, role: broker}
mqtt_runtime.server.quic_port: {kind: port, default: 9083, write: 9083, port: mqtt-quic, role: broker, protocol: udp}
mqtt_runtime.keep_alive.enable: {kind: bool, default: true}
mqtt_runtime.keep_alive.default_time: {kind: u16, default: 180}
mqtt_runtime.keep_alive.max_time: {kind: u16, default: 3600}
mqtt_runtime.keep_alive.default_timeout: {kind: u16, default: 2, least: 1}
mqtt_runtime.auth.default_user: {kind: text, default: admin}
mqtt_runtime.auth.default_password: {kind: text, default: robustmq, secret: true}
mqtt_runtime.auth.durable_sessions_enable: {kind: bool, default: false}
mqtt_runtime.auth.secret_free_login: {kind: bool, default: false}
mqtt_runtime.auth.is_self_protection_status: {kind: bool, default: false}
mqtt_runtime.offline_message.enable: {kind: bool, default: true, write: true}
mqtt_runtime.offline_message.expire_ms: {kind: u32, default: 3600000, write: 3600000}
mqtt_runtime.offline_message.max_messages_num: {kind: u32, default: 100000, write: 100000}
mqtt_runtime.slow_subscribe.enable: {kind: bool, default: false}
mqtt_runtime.slow_subscribe.record_time: {kind: u64, default: 1000}
mqtt_runtime.slow_subscribe.delay_type: {kind: text, default: Whole, choices: [Whole, Internal, Response]}
mqtt_runtime.flapping_detect.enable: {kind: bool, default: false}
mqtt_runtime.flapping_detect.window_time: {kind: u32, default: 1}
mqtt_runtime.flapping_detect.max_client_connections: {kind: u64, default: 15}
mqtt_runtime.flapping_detect.ban_time: {kind: u32, default: 5}
mqtt_runtime.protocol.max_session_expiry_interval: {kind: u32, default: 1800}
mqtt_runtime.protocol.default_session_expiry_interval: {kind: u32, default: 30}
mqtt_runtime.protocol.topic_alias_max: {kind: u16, default: 65535}
mqtt_runtime.protocol.max_packet_size: {kind: u32, default: 10485760}
mqtt_runtime.protocol.receive_max: {kind: u16, default: 65535}
mqtt_runtime.protocol.max_message_expiry_interval: {kind: u64, default: 3600}
mqtt_runtime.protocol.client_pkid_persistent: {kind: bool, default: false}
mqtt_runtime.schema.enable: {kind: bool, default: true}
mqtt_runtime.schema.strategy: {kind: text, default: ALL, choices: [ALL, Any]}
mqtt_runtime.schema.failed_operation: {kind: text, default: Discard, choices: [Discard, DisconnectAndDiscard, Ignore]}
mqtt_runtime.schema.echo_log: {kind: bool, default: true}
mqtt_runtime.schema.log_level: {kind: text, default: info}
mqtt_runtime.system_monitor.enable: {kind: bool, default: false}
mqtt_runtime.system_monitor.os_cpu_high_watermark: {kind: float, default: 70.0}
mqtt_runtime.system_monitor.os_memory_high_watermark: {kind: float, default: 80.0}
mqtt_runtime.system_monitor.system_topic_interval_ms: {kind: u64, default: 60000, least: 1}
mqtt_runtime.limit.cluster.max_connections_per_node: {kind: u64, default: 10000000}
mqtt_runtime.limit.cluster.max_connection_rate: {kind: u32, default: 100000, least: 1}
mqtt_runtime.limit.cluster.max_topics: {kind: u64, default: 5000000}
mqtt_runtime.limit.cluster.max_sessions: {kind: u64, default: 50000000}
mqtt_runtime.limit.cluster.max_publish_rate: {kind: u32, default: 10000, least: 1}
mqtt_runtime.limit.tenant.max_connections_per_node: {kind: u64, default: 1000000}
mqtt_runtime.limit.tenant.max_connection_rate: {kind: u32, default: 10000}
mqtt_runtime.limit.tenant.max_topics: {kind: u64, default: 500000}
mqtt_runtime.limit.tenant.max_sessions: {kind: u64, default: 5000000}
mqtt_runtime.limit.tenant.max_publish_rate: {kind: u32, default: 10000, least: 1}
mqtt_runtime.broker_worker_threads: {kind: u64, default: 0}

kafka_runtime.tcp_port: {kind: port, default: 9092, write: 9092, port: kafka, role: broker}
kafka_runtime.max_fetch_bytes: {kind: u32, default: 4194304}
kafka_runtime.max_message_bytes: {kind: u32, default: 1048588}
kafka_runtime.max_describe_topic_partitions: {kind: u32, default: 2000}
kafka_runtime.sasl.enabled: {kind: bool, default: false}
kafka_runtime.sasl.mechanisms: {kind: texts, default: [SCRAM-SHA-256, SCRAM-SHA-512], choices: [SCRAM-SHA-256, SCRAM-SHA-512]}
kafka_runtime.auto_create_topics_enable: {kind: bool, default: true}

amqp_runtime.tcp_port: {kind: port, default: 5672, write: 5672, port: amqp, role: broker}

nats_runtime.tcp_port: {kind: port, default: 4222, write: 4222, port: nats, role: broker}
nats_runtime.tls_port: {kind: port, default: 4223, write: 4223, port: nats-tls, role: broker}
nats_runtime.ws_port: {kind: port, default: 4080, write: 4080, port: nats-ws, role: broker}
nats_runtime.wss_port: {kind: port, default: 4443, write: 4443, port: nats-wss, role: broker}
nats_runtime.max_payload: {kind: u64, default: 1048576}
nats_runtime.auth_required: {kind: bool, default: false}
nats_runtime.ping_interval: {kind: u64, default: 60, least: 1}
nats_runtime.ping_max: {kind: u64, default: 3}
nats_runtime.ping_send_chunk: {kind: u64, default: 10000}
nats_runtime.core_shard_num: {kind: u64, default: 10, least: 1}
nats_runtime.push_thread_num: {kind: u64, default: 1}
nats_runtime.push_queue_thread_num: {kind: u64, default: 10}
nats_runtime.mq9_mailbox_default_ttl: {kind: u64, default: 86400}
