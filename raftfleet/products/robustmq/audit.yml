# The audit rules for RobustMQ. docs/reference/audit-rules.md documents the keys.
#
# Most of these rules are warnings, because they are tested only with recorded responses and the simulator.
format: toml
restart_procedure: >-
  begin only if all nodes are running and at least three of them vote. Choose a time with few writes, because a node of 0.4.11 that
  misses about 1,000 Raft entries never receives their data. Restart one node at a time, the leaders last. After each node, wait until
  `raftfleet status` shows that it has caught up in all Raft groups, and do not continue if the audit then reports incomplete-replica.
  The node's clients have to reconnect. Its unreplicated topics, and the Raft groups of which it is leader, are unavailable meanwhile
recommendations_with_restart: [topic-replicas]

facts:
  stored_membership: none    # see `voter-not-in-inventory`
  start_conflicts: none    # see `data-path-changed`
  peer_addresses:
    about: The addresses in `meta_addrs`.
    function: robustmq.peer_addresses
  peer_tls: none    # its gRPC connections have no TLS
  own_cluster:
    about: The voters of a leader. A deposed leader that has not stepped down reports the same voters as its successor.
    applies: running
    value: membership | join(',') if leader else none
  identities: Identities.literal(valid_settings or {}, 'broker_id')
  start_requirements:
    about: The files of RocksDB, the log directory, and the TCP ports of the node's roles.
    function: robustmq.start_requirements
    if_unknown: {data_directories: []}

  settings_source: files | first if files else missing_files | first if missing_files else undef('cannot read server.toml')
  default_settings: {function: robustmq.default_settings}
  running_config: {secret: true, applies: running, adapter: config, needs: "the admin API's login in `robustmq_config.admin`"}
  compared_keys: "'(%s|meta_addrs[.].*)$' % default_settings | join('|')"
  running_settings:
    applies: running
    value: dict(running_config | dictsort | selectattr(0, 'match', compared_keys)) | combine(other_changes.running)
  # A variable such as ROBUST_MQ_SERVER_HTTP_PORT replaces the value of a key that is in the file. Its value is TOML too.
  overrides: {function: robustmq.overrides}
  main_settings: {function: robustmq.next_settings}
  ignored_settings: {applies: not deployed, function: robustmq.ignored_settings}
  other_changes: {applies: running, function: robustmq.other_changes}
  next_settings:
    value: main_settings | combine(other_changes.next if other_changes else {})
    if_unknown: {other_changes: null}
  shared_settings: dict(main_settings | dictsort | selectattr(0, 'match', 'cluster_name|meta_|runtime[.]'))
  valid_settings: {applies: config, value: main_settings}
  config_error: {function: robustmq.config_error}
  # The running node reports every key that its version supports, except for the token.
  unknown_keys:
    applies: running
    value: config | reject('in', running_config) | reject('match', 'meta_addrs[.]|llm_client[.]') | list

  # Relative paths are resolved against the working directory.
  working_directory: folder
  tls_files:
    applies: valid_settings and 'broker' in valid_settings.roles
    value: "[Robustmq.path(valid_settings, 'broker_network.tls_cert', folder), Robustmq.path(valid_settings, 'broker_network.tls_key', folder)]"
  required_files: >-
    [Robustmq.path(valid_settings, 'log.log_config', folder) if valid_settings else [folder, settings_source] | path_join]
    + (tls_files or [])
  # The simulator has no TLS.
  simulated: {applies: running, adapter: simulated}
  certificate_files: "[] if simulated else (tls_files or [])[:1]"
  tls_ports: "[ports['mqtt-tls']] if running and not simulated and 'mqtt-tls' in ports else []"
  client_only_tls: certificate_files + ports | dictsort | selectattr(0, 'search', 'tls|wss') | map('last') | list

  ephemeral_ports:
    about: The range of local ports for outgoing connections, and the ranges that are reserved.
    command: cat /proc/sys/net/ipv4/ip_local_port_range /proc/sys/net/ipv4/ip_local_reserved_ports
    value: Robustmq.ephemeral_ports(answer)
  topic_replicas:
    applies: running
    value: running_config['runtime.default_topic_replica_num'] | default(undef('the node does not report its default number of replicas'))
  tenant_count: {adapter: tenant_count}
  applied_index: {applies: running, value: state.last_applied}
  replica_data: {function: robustmq.replica_data}
  membership: {applies: running, value: state.voters | flatten | unique | sort}

  # `/health/ready` only tests the node's ports, and the other health endpoints always succeed.
  health: {adapter: health}
  objects: {adapter: objects}
  state_launchers: "{'scripts': ['robust-server', 'broker-server'], 'clients': 'robust-ctl'}"
  state_log: {adapter: log}
  state_accounts:
    about: The users and ACLs, which only the leader lists. Only drills and `observe` read them.
    once: true
    applies: not simulated
    adapter: accounts
  node_accounts:
    secret: true
    applies: not simulated and not in_drill
    value: Passwords.not_compared('only the leader of RobustMQ lists its accounts')

  # --- the next stop ---------------------------------------------------------------------------------------------------
  stop_sequence: >-
    'a node first completes its start, which needs a quorum. Its watchdog ends the process after 20 s'

rules:
  membership-differs:
    about: The nodes report different voters. They have formed separate clusters, or a removed node was started with its old data.
    kind: placement
    applies: running
    when: nodes | selectattr('membership') | rejectattr('membership', 'eq', membership) | list
    evidence: the voters of metadata_0 are {{ membership | join(', ') }}
    consequence: the nodes do not replicate each other's data, and the cluster has less redundancy than its size suggests
    fix: &rejoin >-
      delete no data, because each set of nodes can have writes that the other nodes are missing. Choose the cluster that has your
      application's data, and keep its nodes running. Move all clients to it, copy any data that only the other nodes have, and verify
      the copy. Then stop only the nodes outside that cluster, and keep their directories. Add them again one at a time, with new data
      directories, while one node is leader of all Raft groups. With 0.4.11, do that only if `purged` is null for all Raft groups in
      `/api/info`, because a new node otherwise stays incomplete
    refuses: [node-loss]
    transient: true
    follows_from: [cluster-split]

  voter-not-in-inventory:
    about: A voter is not in the inventory. It counts towards the quorum even if it no longer exists.
    kind: placement
    for_each: voters | difference(nodes | map(attribute='node'))
    evidence: node {{ item }} is a voter, but it is not in the inventory
    consequence: if that node is down, the cluster tolerates fewer failures than its size suggests
    fix: >-
      add its host to the inventory. If the node is down and will never return, remove it with `POST /api/cluster/node/leave`, without
      `force`. Never start a removed node with its old data

  # Accounts are replicated, so it is no risk to a restart that they are never compared.
  accounts-differ: {extends: true, refuses: []}

  # RobustMQ's comparison keeps its released name, which inventories use.
  replicas-differ: {extends: true, applies: "false"}
  incomplete-replica:
    about: Nodes at the same log index persistently store different numbers of tenants, as happens after one has installed a snapshot.
    kind: data
    for_each: diverged_replicas
    nodes: items | map(attribute='nodes') | flatten
    critical: true
    evidence: "{{ item.text }}"
    consequence: the missing metadata has fewer copies, and a node can be elected leader without it
    fix: >-
      back up the data directory of every node with a file system snapshot, and
      keep all nodes running. Do not empty an incomplete node, because it would install a snapshot again
    refuses: [node-loss, failover]
    follows_from: [cluster-split]

  unreplicated-topics:
    about: New topics have only one replica.
    kind: data
    applies: running and cluster_size > 1
    when: topic_replicas < 2
    evidence: "`runtime.default_topic_replica_num` is {{ topic_replicas }}"
    consequence: a topic is unavailable while its node is down, and its messages are lost with that node's disk
    fix: >-
      if at least three nodes have the role `engine`, set it to 2 in {{ settings_source }} and restart the nodes. New topics then need
      twice the disk space. Existing topics keep one replica. Move their publishers to new topics, and keep the old topics
      for the messages that have not been consumed
    fix_restarts: true

  data-path-changed:
    about: The next start would use another directory for the Raft data.
    kind: restart
    applies: running
    when: >-
      Robustmq.path(next_settings, 'data_path', working_directory) | normpath
      != Robustmq.path(running_settings, 'data_path', working_directory) | normpath
    critical: loses_quorum
    evidence: data_path is {{ next_settings.data_path }} in {{ settings_source }}, but {{ running_settings.data_path }} in the running process
    consequence: the node starts without its data, and the snapshot that it then receives does not restore it
    fix: restore the value of the running process in {{ settings_source }}. The node does not have to be restarted
    refuses: [restart]
    out_after_restart: true

  unknown-setting:
    about: server.toml has a key that the running version does not support. RobustMQ ignores such keys without a message.
    kind: setting
    for_each: unknown_keys
    evidence: "{{ item }} in {{ settings_source }} is ignored"
    consequence: the intended setting keeps its default
    fix: >-
      remove the key, or correct its name or its section. A corrected key takes effect at the next start, so repeat the audit before
      that

  ephemeral-port:
    about: A port of the node is in the range for outgoing connections, as the default admin port 58080 is, and is not reserved.
    kind: restart
    for_each: ports | dictsort
    item: item[0]
    when: Robustmq.is_ephemeral(item[1], ephemeral_ports)
    evidence: port {{ item[1] }} is in the ephemeral range {{ ephemeral_ports.first }}-{{ ephemeral_ports.last }}
    consequence: an outgoing connection can occupy the port while the node is down, and the node then exits at its start
    fix: >-
      add the port to the existing list in the sysctl `net.ipv4.ip_local_reserved_ports`, and save the list in /etc/sysctl.d. The node
      does not have to be restarted

  # --- the fixes of general rules ----------------------------------------------------------------------------------------
  pending-changes:
    extends: true
    fix: >-
      restore the running values of `cluster_name`, `broker_id`, `roles`, `grpc_port`, `meta_addrs`, the data paths and the numbers of
      Raft groups, because the stored data depends on them. To keep a value that was set through the admin API, write it into
      server.toml. Restart the nodes only to apply other changes
    fix_restarts: items | reject('match', 'cluster_name|broker_id|roles|grpc_port|meta_addrs|.*(data_path|group_num)') | list
    critical: loses_quorum and items | select('match', 'cluster_name|broker_id|roles|grpc_port|meta_addrs|.*(data_path|group_num)') | list
    refuses:
      restart: &changes_identity items | select('match', 'cluster_name|broker_id|roles|grpc_port|meta_addrs|.*(data_path|group_num)') | list
    out_after_restart: *changes_identity

  settings-differ:
    extends: true
    fix: >-
      give all nodes the same value, and restart those that run with another value. For `cluster_name`, `meta_addrs` and the numbers
      of Raft groups, choose the value of the running leader, because the stored data depends on it
    fix_restarts: true

  cluster-split:
    extends: true
    fix: *rejoin
