# Extends: hosts
# An externally managed redis cluster, discovered by raftfleet init. To preview a drill:
#
#   raftfleet drill crash --plan
#
# Omit --plan to run it. docs/guides/attach.md lists what raftfleet needs on the hosts.
# The manual is in the directory that `raftfleet --share-dir` prints.
all:
  children:
    raft:
      vars:
        ansible_user: root
        raft_system: redis
        raft_service: redis-server.service
        raft_standard_client: true
        # With these settings, a new leader is expected 30.0-34.0 s after the leader fails.
      hosts:
        srv-1:
          # raft_node_id: srv-1
        srv-2:
          # raft_node_id: srv-2
        srv-3:
          # raft_node_id: srv-3
    # The coordinator that elects the leader. Some drills stop it. To drill it directly, pass --cluster store.
    store:
      vars:
        ansible_user: root
        raft_system: redis-sentinel
        raft_service: redis-sentinel.service
      hosts:
        srv-1-redis-sentinel:
          ansible_host: 10.77.246.11
          # raft_node_id: srv-1
        srv-2-redis-sentinel:
          ansible_host: 10.77.246.12
          # raft_node_id: srv-2
        srv-3-redis-sentinel:
          ansible_host: 10.77.246.13
          # raft_node_id: srv-3
