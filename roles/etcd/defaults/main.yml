# The inventory variables of an etcd node, and their defaults.
#
# raftfleet reads these variables from the inventory and from `-e`, not from a play, so that `status`, `up`, `down`
# and `play` all use the same values. An unknown etcd_ variable is an error. These general variables also apply:
#
#   raft_system            `etcd`
#   raft_node_id           the member's name (default: the name of the inventory host)
#   raft_address           the address that clients and other members connect to (default: ansible_host)
#   raft_port_offset       added to both ports, to run several nodes on one machine (default: 0)
#   raft_service_manager   `systemd` runs each node as a systemd unit (default: none, raftfleet supervises the process)

# --- binary ------------------------------------------------------------------------------------------------------------
# The path of an etcd binary on the controller, which is copied to the hosts. If empty, the hosts use their installed
# etcd, for example from `apt-get install etcd-server`.
etcd_binary: ""
# The required SHA-256 of the binary, or empty to accept any. The copy on each host is always checked against the original.
etcd_digest: ""

# --- paths and ports ---------------------------------------------------------------------------------------------------
# The install root. Nodes on the same machine each need their own:
#   etcd_home: "/opt/etcd/{{ inventory_hostname }}"
etcd_home: /opt/etcd
# The data directory. A relative path is resolved against the install root.
etcd_data_dir: data
# The port for clients.
etcd_client_port: 2379
# The port for traffic between the members.
etcd_peer_port: 2380

# --- etcd options ------------------------------------------------------------------------------------------------------
# The time between heartbeats, in milliseconds.
etcd_heartbeat_interval: 100
# The election timeout in milliseconds. A follower waits one to two of these before it starts an election.
etcd_election_timeout: 1000
# Additional options, named as in `etcd --help`:
#   etcd_config:
#     pre-vote: true
#     snapshot-count: 10000
etcd_config: {}
# Variables that are added to the environment of the process.
etcd_environment: {}

# --- authentication ----------------------------------------------------------------------------------------------------
# The etcd user for raftfleet's requests, or empty if authentication is disabled. docs/products/etcd.md lists the
# permissions that it needs.
etcd_user: ""
# That user's password. To keep it out of the inventory, write `"{{ lookup('env', 'ETCD_PASSWORD') }}"`.
etcd_password: ""
