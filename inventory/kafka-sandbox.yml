# Apache Kafka in a sandbox, with three nodes that are both broker and controller. Its hosts usually have these addresses
# (`raftfleet sandbox inventory --name kafka` shows them):
#
#   apt-get install --no-install-recommends default-jre-headless
#   pip install 'raftfleet[kafka]'
#   raftfleet sandbox up --name kafka --init systemd
#   raftfleet up -i inventory/kafka-sandbox.yml -e kafka_jars=/path/to/kafka_2.13-4.1.0/libs
#   raftfleet drill crash -i inventory/kafka-sandbox.yml
all:
  vars:
    ansible_user: root
    ansible_ssh_private_key_file: /run/raftfleet/sandbox/kafka/id_ed25519
    ansible_ssh_common_args: "-o UserKnownHostsFile=/run/raftfleet/sandbox/kafka/known_hosts"
  children:
    raft:
      vars:
        raft_system: kafka
        raft_service: kafka
        raft_role: kafka                # sets up Kafka on each host
        kafka_session_timeout: 4000     # milliseconds; default 9000
        kafka_heartbeat_interval: 500   # milliseconds; default 2000
        kafka_replication_factor: 3     # default 1
        kafka_min_insync_replicas: 2    # default 1
        raft_messaging:                 # the clients give up on an unresponsive broker sooner than by default
          kafka: {socket.timeout.ms: 4000, session.timeout.ms: 6000, heartbeat.interval.ms: 1000}
      hosts:
        n1: {ansible_host: 10.77.30.11, raft_node_id: 1}
        n2: {ansible_host: 10.77.30.12, raft_node_id: 2}
        n3: {ansible_host: 10.77.30.13, raft_node_id: 3}
