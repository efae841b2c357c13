# The audit rules for NATS JetStream. docs/reference/audit-rules.md documents the keys.
#
# Limits of the audit and of the cluster state:
# - `store-shared` compares only the servers on one host, and so misses a directory on NFS.
# - A stream is visible only through a running server that has a replica of it. NATS 2.9 reports the `server_tags` with which it
#   started.
# - The next start is unchecked with a key in a TPM, an undefined variable, an `include` in the `jetstream` block, or any `include`
#   after an edit.
# - A recreated or restored stream is detected only while its last sequence is lower than before. A purge is detected only with limits
#   retention, without message TTLs, and up to half of `max_bytes`. With `max_age`, it is detected only in a procedure.
restart_procedure: >-
  begin only if all servers are running, and `nats stream report` shows no offline or outdated replica in any account. Restart one server
  at a time. After each server, wait until /healthz on its monitoring port returns 200 and its replicas are current again, and do not
  continue otherwise. Its clients have to reconnect, and its streams and consumers with fewer than three replicas are unavailable
  meanwhile. From 2.9.17 to 2.10.24, request /healthz?js-server-only=true, because the full check can recreate streams and consumers
recommendations_with_restart: [sync-interval]

facts:
  running_settings: none    # see `configuration-not-loaded`
  peer_addresses:
    about: The addresses in `cluster.routes`, and that of a URL resolver.
    function: nats.peer_addresses
  own_cluster:
    about: The node's name if it is the meta leader, or runs without a cluster.
    applies: running
    value: node if stored_membership or not varz.cluster | default({}) else none
  identities: none if next_options | list | intersect(['n', 'name', 'server_name']) else Identities.literal(config, 'server_name')
  start_requirements:
    about: The files of the streams, the log and PID files, the JWTs and the listeners.
    function: nats.start_requirements
    if_unknown: {varz: {}, data_directories: []}
  peer_tls: {function: nats.peer_tls}
  start_conflicts:
    applies: running and not deployed
    function: nats.start_conflicts
    if_unknown: {stream_details: [], changed_variables: [], edited_with_includes: []}
  edited_with_includes: {applies: files | length > 1, value: changed_files}
  changed_variables: {applies: running and supervisor == 'systemd', function: nats.start_variables}
  store_directory:
    about: The directory of JetStream, from the command line and the configuration, because the monitoring port can be off.
    applies: running
    function: nats.store_directory
  store_identity:
    about: The device and inode of that directory. They are equal for a volume that several containers mount.
    applies: store_directory
    command: stat -L -c %d:%i "/proc/$node_pid/root"{{ store_directory | quote }}
    value: answer | trim if status == 0 else undef('cannot read the directory of JetStream')
    needs: root, or sudo for all commands
  stored_membership: {applies: running, function: nats.stored_membership}

  # No rule uses these two facts directly, so they are not stored.
  varz: {http: {monitoring: /varz}, value: json}
  stream_details:
    about: The streams of all accounts of which the server has a replica, except those of drills.
    http: {monitoring: "/jsz?accounts=1&streams=1&consumers=1&config=1&limit=1000000"}
    value: Nats.stream_details(json)
  streams:
    about: Each stream, key-value bucket and object store of the server, with its replication and limits. Only its leader reports `offline`.
    function: nats.streams
  weak_consumers:
    about: The durable consumers that have fewer replicas than their replicated stream needs, or whose state is only in memory.
    function: nats.weak_consumers
  health:
    about: The error from /healthz, which covers every stream and consumer that is assigned to the server. From 2.9.17 to 2.10.24, it covers only the server.
    http: {monitoring: "/healthz{{ Nats.health_options(version) }}"}
    value: "'' if json.status == 'ok' else json.error | default(json.status)"
  objects:
    about: The streams and durable consumers of which the server has a replica.
    function: nats.objects
  replica_data: {function: nats.replica_data}

  server_name: varz.server_name
  tags: varz.tags | default([]) | map('lower') | list
  zone: tags | select('match', '(az|zone|rack):') | map('regex_replace', '^\w+:', '') | first | default(none)
  storage_usage: {function: nats.storage_usage}
  routed_servers:
    about: The number of servers to which this server has a route.
    http: {monitoring: /routez}
    value: json.routes | default([], true) | map(attribute='remote_id') | unique | list | length
  seed_routes:
    about: The number of routes in the server's configuration.
    function: nats.seed_routes
  shared_settings: {function: nats.shared_settings}

  tls_blocks: {secret: true, function: nats.tls_blocks}
  certificate_files: Nats.tls_files(tls_blocks, 'cert_file', 'ca_file') | unique | list
  required_files: certificate_files + Nats.tls_files(tls_blocks, 'key_file')
  # The client port sends INFO before its TLS handshake. The monitoring port serves the same certificate.
  tls_ports: "[varz.https_port] if varz.https_port | default(0) else []"
  client_only_tls: {function: nats.client_only_tls}

  ignored_settings: {applies: not deployed and changed_files is not none and not changed_files, function: nats.ignored_settings}
  config_file: next_options.c | default(next_options.config) | default(none) if supervisor != 'pod' else none
  checkable_file: {applies: config_file, function: nats.checkable_file}
  config_error:
    about: The error from `nats-server -t`, which parses the configuration and exits before it creates a server.
    applies: config_file
    binary: next_arguments[0]
    command: '"$binary" -t -c {{ checkable_file | quote }}'
    value: Nats.config_error(status, answer) | truncate(200)
  changed_files:
    about: The configuration files that were modified after the server last loaded them.
    value: changed_in_container if supervisor == 'container' else changed_on_host
  changed_on_host:
    applies: config_file and supervisor != 'container'
    command:
      file: scripts/changed_files.sh
      with: {files: files | list, load_time: varz.config_load_time}
    as_node: true
    value: answer.splitlines() if status == 0 else undef('cannot read the modification times')
  changed_in_container:             # the official image has no shell
    applies: config_file and supervisor == 'container'
    paths: files | list
    value: Nats.changed_files(answer, varz)
  client_addresses:
    about: The server's own entry in `connect_urls`, or all entries if its own is not recognised.
    function: nats.client_addresses
    if_unknown: {config: {}}
  state_launchers: "{'scripts': ['docker-entrypoint.sh'], 'clients': 'nats .*(rm|del|purge) '}"
  state_log:
    http: {monitoring: "/jsz?accounts=1&streams=1&config=1&limit=1000000"}
    value: Nats.replicated_log(json, server_name)
  state_accounts:
    about: The accounts and users in the configuration files. Only drills and `observe` read them.
    value: Passwords.with_digests(Nats.accounts(config, {}))
  node_accounts: {secret: true, applies: files | length > 0, function: nats.node_accounts}

  # --- the clients' access ---------------------------------------------------------------------------------------------
  client_access:
    about: The addresses and users of the server's first 2,000 connections, and the settings with which it refuses clients.
    applies: running
    http: {monitoring: "/connz?limit=2000&auth=1"}
    value: Nats.client_access(json.connections or [], varz, node_accounts, changed_files, node=node, address=address)
    if_unknown: {node_accounts: null, changed_files: null}

  # --- the next stop ---------------------------------------------------------------------------------------------------
  stop_duration: {applies: stop_policy and Nats.starts_lame_duck_mode(stop_policy), function: nats.stop_duration}
  stop_waits: Stop.client_waits(stopping_node, ports.client)
  stop_sequence: >-
    'lame duck mode closes the connections gradually within `lame_duck_duration`. SIGINT ends that wait'
  switchover_sequence: >-
    'the stream needs a quorum and another replica that is current, which `nats stream report` shows'

rules:
  store-shared:
    about: Several servers on one host use the same JetStream directory, such as one volume or the default under /tmp.
    kind: data
    applies: nodes | map(attribute='machine') | unique | list | length < nodes | length
    for_each: Identities.shared_on_one_host(nodes, 'store_identity', 'machine')
    item: item | join(', ')
    nodes: items | flatten
    critical: true
    evidence: "{{ item | join(', ') }} store their data in the same directory"
    consequence: the servers overwrite and delete each other's Raft logs and messages, so the streams have no independent replicas
    fix: >-
      keep the servers running, and copy the messages that you need with a client, because the files can already be damaged. Create a
      new cluster in which each server has its own `store_dir` or volume, and move the streams and the applications there
    refuses: [restart]

  stream-not-replicated:
    about: A stream, key-value bucket (`KV_`) or object store (`OBJ_`) has fewer than three replicas. Two replicas both have to be up.
    kind: data
    for_each: streams
    when: item.replicas < 3
    critical: true
    evidence: the stream {{ item.name }} has num_replicas={{ item.replicas }} and {{ item.storage }} storage
    consequence: while one of its servers is down, the stream accepts no messages
    fix: &replicate >-
      with three servers running that have room for the stream, run `nats stream edit NAME --replicas 3` for one stream at a time. Wait
      until `nats stream info NAME` shows all replicas as current. The stream can refuse messages while it is copied, and each replica
      counts towards the account's storage limit

  stream-lost-at-restart:
    about: A stream's only replica is in memory.
    kind: restart
    for_each: streams | selectattr('storage', 'eq', 'memory') | selectattr('replicas', 'eq', 1)
    critical: true
    evidence: the stream {{ item.name }} is stored only in the memory of this server
    consequence: a restart or a crash of the server deletes the stream's messages
    fix: *replicate
    refuses: [restart]
    expendable: true

  # A server that has just started lists no peers, so all servers of the stream have to agree.
  stream-missing-peers:
    about: A stream has fewer peers than `num_replicas`, as after `peer-remove` without a spare server. That is critical below three peers.
    kind: data
    for_each: streams
    when: item.servers | length < item.replicas and Nats.most_peers(item.name, nodes | map(attribute='streams')) < item.replicas
    critical: &no_spare_peer items | map(attribute='servers') | map('length') | min < 3
    evidence: the stream {{ item.name }} has num_replicas={{ item.replicas }}, but is stored only on {{ item.servers | sort | join(', ') }}
    consequence: the stream tolerates fewer failures than configured, and the removed peer is not added again when its server restarts
    fix: >-
      start all servers, and check that `nats stream info NAME` shows every remaining peer as current. Run
      `nats stream edit NAME --replicas PEERS` with the number of those peers, including the leader. Then run
      `nats stream edit NAME --replicas REPLICAS` with the original number, and wait until the new replica is current
    refuses:
      node-loss: *no_spare_peer
    transient: true

  consumer-not-replicated:
    about: A durable consumer of a replicated stream has fewer than three replicas.
    kind: data
    for_each: weak_consumers
    when: item.replicas < 3
    critical: true
    evidence: the consumer {{ item.name }} has num_replicas={{ item.replicas }}
    consequence: while one of its servers is down, the consumer delivers no messages, although the stream is available
    fix: >-
      with all servers of its stream running, update the consumer to `num_replicas` 0, so that it inherits the stream's replicas. Change
      that in the application too. Do not delete the consumer, because it would lose its position

  stream-replica-offline:
    about: A replica of a stream is offline. That is critical if the stream cannot lose another one.
    kind: data
    for_each: streams | selectattr('offline')
    critical: items | map(attribute='spare') | min < 1
    evidence: the replica of {{ item.name }} on {{ item.offline | join(' and ') }} is offline
    consequence: the stream accepts no messages once half of its replicas are offline
    fix: >-
      start the server, and wait until `nats stream info NAME` shows its replica as current. If the server is lost for good, first add a
      server that matches the stream's placement and has room for it. Only then run `nats stream cluster peer-remove NAME SERVER`, because
      without a spare server NATS removes the replica and does not replace it
    refuses: [node-loss]
    transient: true

  stream-in-memory:
    about: A replicated stream, or a durable consumer of a stream on disk, is stored only in memory.
    kind: data
    expendable: true
    for_each: >-
      streams | selectattr('storage', 'eq', 'memory') | selectattr('replicas', 'gt', 2) | list
      + weak_consumers | selectattr('in_memory') | list
    evidence: "{{ item.name }} is stored in memory"
    consequence: if all of its servers stop at the same time, a stream loses its messages and a consumer loses its position
    fix: >-
      the storage type cannot be changed, so move the application to a new stream, bucket or consumer with file storage. For a stream with
      limits retention, run `nats stream add NEW --source '{"name":"NAME"}' --storage file --replicas 3 --defaults`, set the same limits, and pause the
      publishers. Only when both streams have the same number of messages, run `nats stream rm NAME` and
      `nats stream edit NEW --subjects SUBJECTS`. Sequence numbers and consumers are not copied. Start a new consumer at the first message
      that the old consumer has not acknowledged
    refuses: [restart-all]

  stream-in-one-zone:
    about: One zone holds at least half of a stream's replicas. Zones come from `raft_zone`, or from a server tag `az:`, `zone:` or `rack:`.
    kind: placement
    applies: not on_one_host and (declared_zone or zone)
    for_each: streams | selectattr('replicas', 'gt', 2)
    when: >-
      2 * Nats.replicas_in_zone(nodes | selectattr('server_name', 'in', item.servers), {'declared_zone': declared_zone, 'zone': zone})
      >= item.replicas
    critical: true
    evidence: at least half of the replicas of {{ item.name }} are in zone {{ declared_zone or zone }}
    consequence: the stream accepts no messages while that zone is down
    fix: >-
      run servers in three zones, tag each with its zone, set `unique_tag` in the `jetstream` block, and restart them. Then check that all
      replicas are current, and that a server in a zone without a replica has room for the stream. Only then run
      `nats stream cluster peer-remove NAME SERVER` for one replica at a time, and wait until its replacement is current. Without a spare
      server, NATS deletes the replica and does not replace it
    fix_restarts: true

  placement-tags-unmatched:
    about: Fewer servers have a stream's placement tags than the stream has replicas.
    kind: placement
    for_each: streams | selectattr('tags')
    when: nodes | length == cluster_size and nodes | selectattr('tags', 'superset', item.tags) | list | length < item.replicas
    evidence: the stream {{ item.name }} needs {{ item.replicas }} servers with the tags {{ item.tags | join(', ') }}
    consequence: NATS cannot replace a lost replica of the stream
    fix: >-
      add the tags to `server_tags` of enough servers, and reload them with SIGHUP. Changing the stream's placement instead makes NATS
      move the stream

  sync-interval-over-objective:
    about: JetStream syncs its files less often than `max_data_loss` allows.
    kind: data
    applies: objectives.data_loss is defined
    when: not nats_sync_always and nats_sync_interval > objectives.data_loss
    evidence: sync_interval is {{ nats_sync_interval | int }} s, and max_data_loss is {{ objectives.data_loss }} s
    consequence: if a majority of a stream's servers lose power together, the messages since their last sync are lost
    fix: >-
      on NATS 2.10 or later, set `sync_interval: always` in the `jetstream` block and restart the servers. Older servers do not start with
      that setting, so upgrade them first. Every message then waits for an fsync, which lowers the throughput
    fix_restarts: true

  jetstream-storage-limit:
    about: A server uses more than 90% of its JetStream storage limit.
    kind: headroom
    for_each: storage_usage
    when: 0 < item.limit * 0.9 < item.used
    evidence: "{{ item.used | human_readable }} of {{ item.name }} ({{ item.limit | human_readable }}) are used"
    consequence: at the limit, the server's streams refuse messages
    fix: >-
      add disk space or memory if the host has none to spare. Then raise the limit in the `jetstream` block, and restart the server
    fix_restarts: true

  stream-nearly-full:
    about: A stream that discards new messages has reached 90% of `max_bytes` or `max_msgs`.
    kind: headroom
    for_each: streams | selectattr('full')
    evidence: the stream {{ item.name }} has reached 90% of its limit
    consequence: at the limit, the stream refuses messages
    fix: >-
      find out why the stream's consumers are behind, or raise the limit if its servers have room for more messages

  routes-incomplete:
    about: A server has no route to another running server, or its configuration lists fewer than two routes.
    kind: placement
    applies: cluster_size > 2
    when: routed_servers < nodes | selectattr('running') | list | length - 1 or seed_routes < 2
    evidence: the server has routes to {{ routed_servers }} of {{ cluster_size - 1 }} servers, and its configuration lists {{ seed_routes }}
    consequence: >-
      messages do not reach a server without a direct route, and a server that restarts while its only seed is down cannot join the cluster
    causes:
      not-connected:
        when: seed_routes >= cluster_size
        fix: >-
          find the error of the missing route in the server's log. Check the cluster port, `cluster.name`, and the login and the
          certificates of the routes
    fix: >-
      add the missing servers to `cluster.routes`, and check that their cluster ports are reachable. Reload one server at a time with
      SIGHUP. Leave the existing entries unchanged, because a reload closes the routes that were removed
    refuses:
      node-loss: routed_servers < cluster_size - 1
    transient: true
    follows_from: [cluster-split]

  configuration-not-loaded:
    about: A configuration file was modified after the server last loaded it.
    kind: restart
    triggered_by: restart
    triggered_action: check that the change is intended before another node restarts. If it is not, undo it on every node
    applies: changed_files is not none
    out_of_scope:
      when: changed_files is none
      reason: &no_file the audit cannot locate the server's configuration file
    for_each: changed_files
    evidence: "{{ item }} was modified after the server loaded it"
    consequence: the next crash or restart changes the server's behaviour, possibly in the middle of an incident
    fix: >-
      review the change, and undo it unless it is intended. Then reload one server at a time with SIGHUP, and check its log for a rejected
      setting. A reload disconnects the clients that the new configuration does not authorize

  absent-voter:
    extends: true
    out_of_scope:
      when: nodes | length > 1 and not nodes | selectattr('stored_membership') | list
      reason: no audited server is the meta leader
    fix: >-
      start the absent server. If it was renamed or will never return, first check with `nats stream report` that each of its streams has
      a leader and a current replica elsewhere. Then run `nats server cluster peer-remove NAME` in the system account, while all other
      servers are running. NATS copies its replicas to other servers, if any have room

  settings-differ:
    extends: true
    fix: >-
      give all servers the same value, and restart those that change. Choose the highest `max_payload` and `max_connections`, because a
      lower limit rejects clients. Choose the `cluster.name` and `jetstream.domain` with which the streams were created
    fix_restarts: true

  invalid-configuration:
    extends: true
    out_of_scope: {when: config_error is none, reason: *no_file}

  cluster-split:
    extends: true
    fix: >-
      {{ Replicas.split_precautions() }} stop it, rename its `store_dir`, give it the `cluster.name` and the routes of the chosen part,
      and start it

  accounts-differ:
    extends: true
    fix: >-
      find out which password the user's clients use, because the majority of the servers can have the outdated one. Give the user that
      password in the configuration of every server, or remove it from all of them. Then reload the edited servers with SIGHUP

  client-locked-out:
    extends: true
    for_each: Lockouts.refused_clients(client_access, nodes | map(attribute='client_access'), cluster_size)
    consequence: if this node fails, the client cannot move to those nodes
    fix: >-
      if the client is supposed to have access, give the other servers the same `accounts`, `authorization` and `tls`, and a `listen`
      address that it can reach. Do not remove authentication or TLS for its sake, but configure the client instead. Only `listen`
      needs a restart, and SIGHUP applies the others
    fix_restarts: true
    refuses: {restart: &no_other_node items | selectattr('certain') | list, partition: *no_other_node}
    triggered_by: restart
    triggered_action: check that the client has reconnected
