# The audit rules for ZooKeeper. docs/reference/audit-rules.md documents the keys.
#
# Limits of the audit and of the cluster state:
# - With `dynamicConfigFile`, a change of zoo.cfg is not reported. An audit records only the number of znodes, because opening a session
#   is a transaction.
# - A drill reads at most 1,000 children of a znode. With more than 1,000 top-level znodes, no objects are compared.
restart_procedure: >-
  take one server at a time, the leader last. Before you stop a server, check with `srvr` that the other voters are running and form a
  majority. Otherwise the ensemble is unavailable until the server returns. After its start, wait until `srvr` reports it as a
  follower or observer with about the leader's `Zxid` and `Node count`, and do not continue if it does not. The server's clients have
  to reconnect, and stopping the leader disconnects all clients during the election
recommendations_with_restart: [sync-limit]

facts:
  stored_membership: none    # this file has its own rule `absent-voter`
  peer_addresses:
    about: The election port and the quorum port in each voter's `server.ID` entry.
    function: zookeeper.peer_addresses
  peer_tls: Tls.not_compared(quorum_tls)
  identities: none    # see `duplicate-server-id`
  start_requirements:
    about: The directories `version-2`, the epoch files, a complete snapshot, the listeners, the key stores and the JAAS logins.
    secret: true
    function: zookeeper.start_requirements
    if_unknown: {expected_epoch: null, start_files: null}
  start_conflicts:
    applies: running and not deployed
    function: zookeeper.start_conflicts
    value: answer + (log_damage or [])
    if_unknown: {data_files: null, start_files: null, log_damage: []}
  log_damage:
    about: In each of the two newest transaction logs, the first record that is too large or has a wrong checksum.
    applies: supervisor in ['systemd', 'commands'] and log_dir is match('/')
    as_node: true
    command: {file: scripts/check_log.sh, with: {log_dir: log_dir, limit: Zookeeper.start_record_limit(arguments)}}
    value: answer.splitlines() if status == 0 else undef('python3 is missing or failed')
  start_files:
    about: The newest transaction log, whether a snapshot is complete, and the JAAS file.
    secret: true
    applies: running and not deployed and supervisor in ['systemd', 'commands'] and data_dir is match('/') and log_dir is match('/')
    as_node: true
    command:
      file: scripts/start_files.sh
      with: {data_dir: data_dir, log_dir: log_dir, jaas_file: "properties['java.security.auth.login.config'] | default('')"}
  node_accounts:
    secret: true
    applies: "'java.security.auth.login.config' in properties"
    function: zookeeper.node_accounts
  leader_epoch:
    once: true
    ask: {words: srvr}
    value: fields.Zxid | int(base=16) // 2 ** 32 if fields.Mode | default('') == 'leader' else none
  expected_epoch:
    about: The epoch that the server has stored, if it is part of the quorum.
    applies: running and not starts_standalone
    value: none if health else leader_epoch

  # --- zoo.cfg and myid ------------------------------------------------------------------------------------------------
  settings_source: (files | list + missing_files) | first if files or missing_files else undef('the path of zoo.cfg is unknown')
  # A start script's own options are assumed to stay the same.
  jvm_options: {secret: true, applies: running, value: options}
  # Many settings can be given in zoo.cfg or as a system property.
  properties:
    secret: true
    value: Zookeeper.properties(jvm_options or next_options, config) if files else undef(settings_source ~ ' does not exist')
  data_dir: properties.dataDir | default('')
  log_dir: properties.dataLogDir | default(data_dir)
  server_id: files[data_dir ~ '/myid'] | default('') | trim
  servers:
    about: The `server.ID` entries by ID, without the address for clients and the default role.
    function: zookeeper.servers
  participants: servers | dictsort | rejectattr(1, 'search', ':observer$') | map('first') | list
  # With a single entry, ZooKeeper runs standalone unless that is disabled.
  starts_standalone: not servers or servers | length == 1 and properties.standaloneEnabled | default('') | lower != 'false'
  timing: {function: zookeeper.timing}
  ignored_settings: {applies: not deployed, function: zookeeper.ignored_settings}
  shared_settings: {function: zookeeper.shared_settings}
  next_settings: "timing | combine({'serverId': server_id})"
  running_settings:
    applies: running and properties['4lw.commands.whitelist'] | default('') is search('conf|[*]')
    ask: {words: conf}
    value: dict(answer | regex_findall('(?m)^(\w+)=(\S+)') | selectattr(0, 'in', next_settings)) or undef('no settings')
    needs: "`conf` in `4lw.commands.whitelist` of the running server"
  # With dynamic reconfiguration, ZooKeeper rewrites zoo.cfg itself. The entry script of a container writes it too.
  config_file_status:
    applies: running and 'dynamicConfigFile' not in properties and supervisor not in ['container', 'pod']
    paths: "[settings_source]"
    value: answer[0]
  malformed_settings: {function: zookeeper.malformed_settings}
  config_error:
    function: zookeeper.config_error
    value: answer or Zookeeper.contradiction(config, files[settings_source], timing, server_id)

  # --- files and certificates ------------------------------------------------------------------------------------------
  quorum_tls: properties.sslQuorum | default('') | lower == 'true'
  key_stores: {function: zookeeper.key_stores}
  required_files: {function: zookeeper.required_files}
  certificate_files: key_stores | select('search', '[.](pem|crt)$') | unique | list
  # The ports for peers are left alone, because a failed handshake there can disturb the ensemble.
  tls_ports: "[properties.secureClientPort | int] if running and 'secureClientPort' in properties else []"
  client_only_tls: {function: zookeeper.client_only_tls}
  data_files:
    about: The number of snapshots and transaction logs where the next start would look, and the size of the newest snapshot.
    applies: running and data_dir and supervisor != 'pod'
    in_container: true
    command:
      file: scripts/data_files.sh
      with: {working_directory: folder, data_dir: data_dir, log_dir: log_dir}
    value: undef('permission denied') if 'denied' in answer else Zookeeper.data_files(answer)
    needs: permission to list the directories `version-2` in `dataDir` and `dataLogDir`
  trusts_empty_snapshot: properties['snapshot.trust.empty'] | default('') | lower == 'true'
  purge_interval: properties['autopurge.purgeInterval'] | default(0) | int
  force_sync: properties.forceSync | default('yes')

  # --- the running ensemble --------------------------------------------------------------------------------------------
  mode:
    applies: running
    ask: {words: srvr}
    value: fields.Mode if fields.Mode is defined else undef('the server does not serve requests')
  # `mntr` would count the followers, but it is disabled by default.
  quorum_sockets:
    about: The numbers of listening and of connected sockets on the server's quorum port.
    applies: running and mode in ['leader', 'follower'] and supervisor != 'pod'
    in_container: true
    command: {file: scripts/quorum_sockets.sh, with: {port: zookeeper_quorum_port | int}}
    value: >-
      dict(['listening', 'connected'] | zip(answer.split() | map('int')))
      if answer is match('\d+ \d+') else undef('cannot read /proc/net/tcp')
  server_names: servers.values() | map('regex_replace', ':.*', '') | reject('match', '([\d.]*$|\[)') | list
  unresolved_names:
    about: The host names in `server.ID` entries that do not resolve. `peer-unreachable` covers a server that does not use its host's resolver.
    applies: server_names and supervisor != 'pod' and not has_own_resolver and 'Djdk.net.hosts.file' not in (jvm_options or {})
    in_container: true
    command: {file: scripts/unresolved_names.sh, with: {names: server_names}}
    value: answer.split() if answer.split() is subset(server_names) else undef('getent failed')

  # --- the cluster state -----------------------------------------------------------------------------------------------
  health:
    ask: {words: srvr}
    value: Zookeeper.health(answer)
  data_tree:
    applies: not in_drill
    ask: {words: srvr}
    value: Zookeeper.total(fields)
  subtrees:
    about: The uppermost znodes. Only drills and `observe` read them, because opening a session is a transaction.
    applies: in_drill
    ask: {tree: tree /}
    value: Zookeeper.subtrees(answer)
    needs: a quorum, and a `zookeeper_user` with the permission READ on /
  objects: data_tree or subtrees
  state_launchers: "{'scripts': ['docker-entrypoint.sh', 'zkServer.sh', 'zookeeper-server-start.sh', 'zookeeper-server-stop.sh'], 'clients': 'zkCli|ZooKeeperMain'}"
  state_accounts:
    about: The identities in the ACLs of / and its children. Only `observe` reads them.
    once: true
    applies: in_procedure
    ask: {tree: acls /}
    value: Passwords.with_digests(Zookeeper.accounts(answer, subtrees))
    needs: a `zookeeper_user` with the permission READ on / and its children
  # A container is deleted with its last child, and a new leader can send its snapshot to the followers.
  state_log: "{'kinds': ['znode'], 'drops_empty': true, 'has_seeded': leader}"
  state_omissions:
    value: >-
      {'ACLs of deeper znodes': 'only those of / and its children are read'} if in_procedure
      else {'passwords': 'only `observe` reads the digests in the ACLs'}
  replica_data:
    ask: {words: srvr}
    value: Zookeeper.replica_data(fields, state.term)

  # --- the clients' access ---------------------------------------------------------------------------------------------
  client_access:
    about: The addresses that are connected to the client ports, and the settings with which the server refuses clients.
    applies: running and supervisor != 'pod'
    in_container: true
    command: {file: scripts/client_sockets.sh, with: {ports: "[zookeeper_client_port, zookeeper_secure_client_port] | map('int') | select | list"}}
    value: Zookeeper.client_access(answer, properties, node, address)

  # --- the next stop ---------------------------------------------------------------------------------------------------
  stop_sequence: >-
    'a server waits for no peer or client, so only the JVM or an agent can delay its exit. `jstack` shows the running shutdown
    hooks'

rules:
  standalone-server:
    about: A server of the ensemble runs standalone, or would do so after its next start.
    kind: restart
    applies: cluster_size > 1
    when: starts_standalone or mode == 'standalone'
    critical: true
    evidence: "{{ 'the server runs standalone' if mode == 'standalone' else settings_source ~ ' lists no other server' }}"
    consequence: a standalone server accepts writes that no other server receives, so the data diverges
    fix: >-
      list all servers in zoo.cfg. A server that is still part of the ensemble needs no restart.
      {% if nodes | selectattr('mode', 'eq', 'standalone') | list %}A server that runs standalone can have the only copy of some
      znodes. {% if nodes | selectattr('mode', 'eq', 'leader') | list %}Move its clients to the ensemble, copy those znodes there, and
      verify the copy. Then stop that server, rename its directories `version-2` and start it. It then has only the leader's data
      {% else %}The ensemble has no leader to copy data from, so stop no server and delete nothing. Set up a new ensemble, copy the
      znodes of every server to it, verify the copy and move the clients{% endif %}{% endif %}
    refuses:
      restart: true
      node-loss: mode == 'standalone'
      failover: mode == 'standalone'
    fix_restarts: mode == 'standalone' and nodes | selectattr('mode', 'eq', 'leader') | list
    out_after_restart: true

  learner-not-promoted:
    extends: true
    applies: non_voters and voters | length < 3    # otherwise observers are a deliberate way to scale reads
    evidence: "{{ item }} is an observer, which does not vote"
    fix: >-
      with dynamic reconfiguration, run `reconfig -add server.ID=HOST:PORT:PORT:participant;CLIENT_PORT` for one observer at a time.
      Otherwise remove `peerType=observer` on that server and `:observer` from its `server.ID` entry on all servers, and restart them.
      An ensemble of fewer than three voters is unavailable while one of them restarts
    fix_restarts: true

  absent-voter:
    about: The configuration lists more voters than the inventory, and they are not all connected. They still count towards the quorum.
    kind: placement
    applies: mode == 'leader' and quorum_sockets and participants | length > voters | length
    # Observers connect to the quorum port too.
    out_of_scope: &in_pod
      when: supervisor == 'pod'
      reason: the audit runs no command inside a pod
    when: quorum_sockets.connected - (cluster_size - voters | length) + 1 < participants | length
    critical: quorum_sockets.connected - (cluster_size - voters | length) - (voters_at_risk | length or 1) < participants | length // 2
    evidence: >-
      {{ settings_source }} lists {{ participants | length }} voters, of which {{ participants | length // 2 + 1 }} are needed,
      but only {{ quorum_sockets.connected }} servers are connected to the leader
    consequence: the ensemble tolerates fewer failures than its size suggests
    fix: >-
      start the missing servers. If a server will never return, make sure that it cannot start, and remove it with
      `reconfig -remove ID`. Without dynamic reconfiguration, remove its `server.ID` entry on all servers and restart them. Finish the
      removal of one server before you begin the next
    fix_restarts: true
    refuses:
      node-loss: quorum_sockets.connected - (cluster_size - voters | length) <= participants | length // 2

  server-lists-differ:
    about: The servers' lists of `server.ID` entries differ. A server's entry for itself is not compared, because it can be a wildcard.
    kind: drift
    for_each: nodes | map(attribute='servers') | map('list') | flatten | unique | reject('eq', server_id) | sort
    item: "'server.' ~ item"
    when: Zookeeper.entry_differs(item, servers, nodes | rejectattr('server_id', 'eq', item) | map(attribute='servers'))
    evidence: server.{{ item }} is {{ servers.get(item, 'not set') }}
    consequence: the servers disagree on the quorum, or cannot connect to a new leader
    fix: >-
      give all servers the entries that the running leader uses, which `zkCli.sh config` prints. Do not edit a `dynamicConfigFile`,
      but use `reconfig`. Stop no server while the lists differ, because two sets of servers could each elect a leader. Then repeat
      the audit
    refuses: [node-loss, failover]
    follows_from: [cluster-split, standalone-server]

  duplicate-server-id:
    about: Two servers have the same ID in their file `myid`.
    kind: restart
    when: >-
      server_id and nodes | selectattr('server_id', 'eq', server_id) | list | length > 1
      and not servers.get(server_id, '').startswith(address ~ ':')
    critical: loses_quorum
    evidence: "{{ data_dir }}/myid has the ID {{ server_id }}, which another server has too"
    consequence: after its next start, the server with the wrong ID cannot rejoin
    fix: write the ID of the server's own `server.ID` entry to `myid`. A server that is part of the ensemble needs no restart
    refuses: [restart]
    out_after_restart: true

  unresolvable-server:
    about: The host name in a `server.ID` entry does not resolve. That is critical if too many servers can resolve none of their peers.
    kind: role
    applies: unresolved_names is not none
    out_of_scope: *in_pod
    for_each: unresolved_names
    critical: node in voters_at_risk and voters | difference(voters_out + voters_at_risk) | length < quorum
    evidence: "{{ item }} does not resolve"
    consequence: the server cannot connect to that peer after an election or a restart
    fix: correct the name, or add it to DNS or /etc/hosts
    refuses: [node-loss, failover]
    out_after_restart: items | length >= servers | length - 1

  quorum-port-in-use:
    about: Another process listens on a follower's quorum port, which the server opens only when it becomes leader.
    kind: role
    applies: quorum_sockets and nodes | selectattr('machine', 'eq', machine) | list | length == 1
    out_of_scope: *in_pod
    when: mode == 'follower' and quorum_sockets.listening
    critical: true
    evidence: another process listens on port {{ zookeeper_quorum_port }}
    consequence: if this server wins an election, it cannot lead and wins again, so the ensemble stays without a leader
    fix: identify that process with `ss -ltnp`, and move it to another port. ZooKeeper needs no restart
    refuses: [failover]

  data-files-rejected:
    about: >-
      The next start would reject the snapshots and transaction logs or find none, after a change of `dataLogDir` or a faulty cleanup.
    kind: restart
    applies: data_files
    out_of_scope: *in_pod
    when: >-
      Zookeeper.has_misplaced_files(data_files)
      or not data_files.snapshots and (not trusts_empty_snapshot if data_files.logs else server_id)
    critical: loses_quorum
    evidence: >-
      {% if not data_files.snapshots %}{{ data_dir }}/version-2 has no snapshot{{ ', but there are transaction logs' if data_files.logs else '' }}
      {% elif data_files.logs_in_data_dir %}`dataLogDir` is {{ log_dir }}, but {{ data_dir }}/version-2 has transaction logs
      {% else %}`dataDir` is {{ data_dir }}, but {{ log_dir }}/version-2 has snapshots{% endif %}
    consequence: >-
      {% if data_files.snapshots %}the server cannot start again after a crash, a restart or a reboot {% else %}the server has its
      complete data only in memory, and cannot recover it from disk after a crash, a restart or a reboot{% endif %}
    fix: >-
      if `dataDir` or `dataLogDir` was changed in zoo.cfg, restore the earlier value. That needs no restart.
      {% if nodes | selectattr('data_files') | rejectattr('data_files.snapshots') | list %}If the snapshots were deleted, disable the
      job that deletes them, and export the znodes as a backup. A running server writes a new snapshot within `snapCount`
      transactions, so the safest fix is to keep it running until then. {% if voters | length > 2 %}If you cannot wait, repair one
      server at a time, and only while `srvr` shows the same `Node count` on all servers. Stop the server, wait until the other
      servers have a leader, rename its directories `version-2` and start it. Continue only when it has the leader's `Node count` and
      a snapshot file. Stopping the servers together loses all data{% endif %}{% endif %}
    refuses: [restart]
    fix_restarts: not data_files.snapshots and voters | length > 2
    out_after_restart: true

  config-file-changed:
    about: zoo.cfg was modified after the server started. ZooKeeper reads it only when it starts.
    kind: restart
    triggered_by: restart
    triggered_action: check that the change is intended before another node restarts. If it is not, undo it on every node
    applies: config_file_status
    out_of_scope:
      when: config_file_status is none and running_settings is none
      reason: the file's age is no evidence in this set-up, and `4lw.commands.whitelist` does not have `conf`
    when: config_file_status.changed and running_settings in [none, next_settings]
    evidence: "{{ settings_source }} is newer than the running process"
    consequence: the next crash or restart applies the changes, possibly in the middle of an incident
    fix: >-
      review the changes, undo those that are not intended, and restart the servers. TLS and SASL between the servers have to be
      switched in stages, as ZooKeeper's administrator's guide describes
    fix_restarts: true

  no-force-sync:
    about: The server does not sync its transaction log before it acknowledges a write.
    kind: data
    when: force_sync == 'no'
    evidence: "`forceSync` is no"
    consequence: a power failure of a majority loses acknowledged writes
    fix: remove `forceSync=no`, and restart the servers. Every write then waits for an fsync, which lowers the throughput
    fix_restarts: true

  no-autopurge:
    about: The server does not delete old snapshots and transaction logs. Accept the finding if a scheduled job does that.
    kind: headroom
    when: purge_interval <= 0
    evidence: "`autopurge.purgeInterval` is 0 or not set"
    consequence: the data directory grows until the disk is full
    fix: >-
      set `autopurge.purgeInterval=1` in zoo.cfg, and restart the servers. From its start, a server then deletes all but the newest
      three snapshots (`autopurge.snapRetainCount`) and their transaction logs. So first copy the directories `version-2` to another
      disk, and verify the copy
    fix_restarts: true

  init-limit-too-short:
    about: A follower would have to receive and load the newest snapshot at more than 50 MB/s to finish within `initLimit`.
    kind: headroom
    applies: cluster_size > 1 and data_files and timing.initLimit
    out_of_scope: *in_pod
    when: data_files.snapshot_size > 50000 * timing.initLimit | int * timing.tickTime | int
    evidence: >-
      the newest snapshot has {{ data_files.snapshot_size | human_readable }},
      and `initLimit` allows {{ timing.initLimit | int * timing.tickTime | int }} ms
    consequence: followers that need a snapshot time out repeatedly, and a new leader can fail to form a quorum
    fix: >-
      raise `initLimit` in zoo.cfg on all servers before you restart any of them. The leader enforces its earlier limit until its own
      restart, so choose a time with few writes, when a returning follower needs no snapshot
    fix_restarts: true

  # --- the fixes of general rules ----------------------------------------------------------------------------------------
  settings-differ:
    extends: true
    fix: >-
      give all servers the same value, and restart those that you change. Choose the most permissive limit: a smaller `jute.maxbuffer`
      can keep a server from loading its data, and a smaller `maxClientCnxns` refuses clients. TLS and SASL between the servers have
      to be switched in stages, as ZooKeeper's administrator's guide describes
    fix_restarts: true

  start-conflicts-with-state:
    extends: true
    fix: >-
      keep the server running, and restore the limits and passwords with which it started. For a record that is too large, raise
      `jute.maxbuffer` on all servers. If a log is damaged, verify that the other servers have all data, and replace only this server

  replicas-differ:
    extends: true
    fix: >-
      {{ Replicas.precautions(items, keeps_quorum) }} {% if Replicas.can_replace(items, keeps_quorum) %}
      stop that server, and wait until `srvr` reports another server as leader. Rename its directories `version-2` in `dataDir` and
      `dataLogDir`, keep its `myid`, and start it. It then loads a snapshot from the leader. Repeat the audit{% endif %}

  cluster-split:
    extends: true
    fix: >-
      {{ Replicas.split_precautions() }} stop it, rename its directories `version-2`, and add it to the `server.ID` entries of the chosen
      part. Give it the same entries, and start it

  peer-unreachable:
    extends: true
    follows_from: [standalone-server]

  cannot-rejoin:
    extends: true
    follows_from: [standalone-server]

  accounts-differ:
    extends: true
    fix: >-
      find out which password the user's clients use, because the majority of the servers can have the outdated one. Set `user_NAME` to that
      password in the JAAS file of every server, or remove it from all of them. Then restart the edited servers
    fix_restarts: true

  client-locked-out:
    extends: true
    for_each: Lockouts.refused_clients(client_access, nodes | map(attribute='client_access'), cluster_size)
    consequence: if this node fails, the client cannot move to those nodes
    fix: >-
      if the client is supposed to have access, give the other servers a `clientPortAddress` that it can reach, and restart them. If they
      require a login, configure one in the client
    fix_restarts: true
    refuses: {restart: &no_other_node items | selectattr('certain') | list, partition: *no_other_node}
    triggered_by: restart
    triggered_action: check that the client has reconnected
