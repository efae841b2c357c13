# The inventory variables of a RobustMQ node, and their defaults.
#
# raftfleet reads these variables from the inventory and from `-e`, not from a play, so that `status`, `up`, `down`
# and `play` all use the same values. An unknown robustmq_ variable is an error. These general variables also apply:
#
#   raft_node_id           the node's Raft id, a positive integer that is never reused
#   raft_address           the address that other nodes connect to (default: ansible_host)
#   raft_port_offset       added to every port, to run several nodes on one machine (default: 0)
#   raft_service_manager   `systemd` runs each node as a systemd unit (default: none, raftfleet supervises the process)

# --- binary: set either robustmq_binary or robustmq_release to a path on the controller ------------------------------
# A broker-server binary, or `simulator` for raftfleet's bundled simulator.
robustmq_binary: ""
# A release tarball such as robustmq-0.4.11-linux-amd64.tar.gz, from which libs/broker-server is extracted.
robustmq_release: ""
# The defects that a simulated node reproduces. The real broker has the first two.
#   snapshot-imports-nothing   Installing a snapshot imports no data, so acknowledged writes are missing.
#   cache-gap                  A node's tenant and broker lists miss entries until it restarts. A leader that has just
#                              come back refuses creates that it has applied.
#   early-acks                 The leader acknowledges writes before a majority has them.
#   late-syncs                 A power failure loses up to 5 s of acknowledged writes.
#   stale-reads                A deposed leader returns old values for 2 s after it comes back.
#   exit-hangs                 The shutdown never completes, so the watchdog forces the exit.
#   leaves-on-stop             A node removes itself from the membership when it is stopped.
#   log-reads-empty            A restarted node does not find its Raft log, and its Raft core stops.
#   snapshot-not-found         The leader does not find the snapshot that a follower needs.
robustmq_simulator_defects: []
# The required SHA-256 of the binary or tarball, or empty to accept any. The copy on each host is always checked against
# the original.
robustmq_digest: ""
# The version to write to config/version.ini, which /api/info shows. Defaults to the release's version, or "unknown".
robustmq_version: ""

# --- paths and environment -------------------------------------------------------------------------------------------
# The install root, against which relative paths are resolved. Nodes on the same machine each need their own:
#   robustmq_home: "/opt/robustmq/{{ inventory_hostname }}"
robustmq_home: /opt/robustmq
# Added to the environment of the process. ROBUST_MQ_SERVER_* is rejected, because it would override server.toml.
robustmq_environment: {}
# A TLS certificate as a PEM file on the controller. If empty, openssl creates a self-signed pair on the host (the simulator
# needs none).
robustmq_tls_cert: ""
# The certificate's private key, as a PEM file on the controller.
robustmq_tls_key: ""

# --- server.toml -----------------------------------------------------------------------------------------------------
# The value of `cluster_name` in server.toml.
robustmq_cluster_name: robustmq-cluster
# The number of nodes that store each message of a new topic, limited to the number of nodes with the role `engine`.
# Existing topics keep their replicas. The broker cannot create a topic while fewer nodes are up, so on three nodes, 3 stops
# MQTT clients from using new topics while one node is down. runtime.default_topic_replica_num in robustmq_config takes precedence.
robustmq_topic_replicas: 2
# Overrides for server.toml, with its sections and keys (raftfleet/products/robustmq/server-keys.yml lists them).
# Any other key is passed on with a warning:
#   robustmq_config:
#     http_port: 8080
#     mqtt_runtime: {server: {tcp_port: 2883}}
# raftfleet sets http_port to 18080, because the broker's default of 58080 is in Linux's ephemeral port range.
robustmq_config: {}

# --- timing ----------------------------------------------------------------------------------------------------------
# The preset for the broker's compiled-in election timeout: `head` (10-20 s, versions 0.4.7 to 0.4.11), `seed` (1.5-3 s,
# 0.4.1 to 0.4.6) or `fast` (simulator only). If empty, the preset is derived from the running broker's version. Other
# versions then have no expected failover range. The simulator defaults to `head`.
robustmq_era: ""
# Overrides for the preset, in seconds: heartbeat, election_min, election_max, leader_lease, tick.
robustmq_timing: {}
# The time limit for a graceful exit, in seconds. null selects the preset's value (head: 3, seed: 8, fast: 1.5, no preset:
# 8).
robustmq_exit_bound: null
# The seconds after which the broker forces its exit. null selects the preset's value (fast: 2, otherwise 20).
robustmq_watchdog: null
