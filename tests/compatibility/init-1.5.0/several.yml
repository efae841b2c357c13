# Extends: hosts
# Externally managed clusters, discovered by raftfleet init. To preview their validation:
#
#   raftfleet validate --plan
#
# Other commands take --cluster NAME. For the zone drills, set raft_zone on each host (docs/guides/clusters.md).
all:
  children:
    # etcd 3.4.23
    raftfleet_etcd:
      vars:
        ansible_user: root
        raft_system: etcd
        raft_service: etcd.service
        raft_standard_client: true
        raft_cluster: etcd
        # With these settings, a new leader is expected 0.8-2.1 s after the leader fails.
        # These values are read from the nodes on every run. Uncomment a line to override it:
        # etcd_client_port: 2379
        # etcd_peer_port: 2380
        # etcd_data_dir: /var/lib/etcd/default
      hosts:
        srv-1:
          # api_address: 10.77.246.11
          # raft_peer_address: 10.77.246.11
          # raft_node_id: n1
          # raft_addresses: 10.77.246.11 fd77:7261:6674:246::11
        srv-2:
          # api_address: 10.77.246.12
          # raft_peer_address: 10.77.246.12
          # raft_node_id: n2
          # raft_addresses: 10.77.246.12 fd77:7261:6674:246::12
        srv-3:
          # api_address: 10.77.246.13
          # raft_peer_address: 10.77.246.13
          # raft_node_id: n3
          # raft_addresses: 10.77.246.13 fd77:7261:6674:246::13
    # redis 7.0.15
    redis:
      vars:
        ansible_user: root
        raft_system: redis
        raft_service: redis-server.service
        raft_standard_client: true
        redis_sentinel_name: mymaster
        store_group: redis_sentinel
        raft_cluster: redis
        # With these settings, a new leader is expected 4.0-8.0 s after the leader fails.
        # These values are read from the nodes on every run. Uncomment a line to override it:
        # redis_port: 6379
        # redis_down_after: 4.0
        # redis_failover_timeout: 12.0
        # redis_min_replicas: 0
        # redis_max_lag: 10
        # redis_shutdown_timeout: 10
        # redis_save_time: 0
        # redis_masters: 1
        # redis_logs: /var/log/redis/redis-server.log
        # redis_data_dir: /var/lib/redis
        # redis_appendfsync: never
      hosts:
        srv-1:
          # raft_addresses: 10.77.246.11 fd77:7261:6674:246::11
        srv-2:
          # raft_addresses: 10.77.246.12 fd77:7261:6674:246::12
        srv-3:
          # raft_addresses: 10.77.246.13 fd77:7261:6674:246::13
    # redis-sentinel 7.0.15, which elects the leader of redis
    redis_sentinel:
      vars:
        ansible_user: root
        raft_system: redis-sentinel
        raft_service: redis-sentinel.service
        raft_cluster: redis_sentinel
        # These values are read from the nodes on every run. Uncomment a line to override it:
        # redis_sentinel_port: 26379
        # redis_sentinel_name: mymaster
      hosts:
        srv-1:
          # raft_addresses: 10.77.246.11 fd77:7261:6674:246::11
        srv-2:
          # raft_addresses: 10.77.246.12 fd77:7261:6674:246::12
        srv-3:
          # raft_addresses: 10.77.246.13 fd77:7261:6674:246::13
