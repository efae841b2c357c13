# The audit rules for MariaDB Galera. docs/reference/audit-rules.md documents the keys.
#
# Limits of the audit and of the cluster state:
# - A rule lists at most 1,000 tables. In `wsrep_provider_options`, most unknown names are detected, but invalid values are not.
# - `wsrep_sst_auth` is verified only for `mysql_native_password` and `unix_socket`, and for privileges that are granted without a role.
# - An arbitrator is assumed to be in a zone of its own. Key services are unchecked.
# - With more than 1,000 tables, row counts come from `mysql.innodb_table_stats`, which can be 10 s or more behind. A table that cannot
#   be opened is then not detected, and renames are not followed.
# - Only the rename of an InnoDB table with an ASCII name is followed, and only if the table is not rebuilt.
restart_procedure: >-
  begin only if `wsrep_local_state_comment` is Synced on all nodes. Move the clients off one node, and restart its service, never
  with `galera_new_cluster`. Before the next node, wait until all nodes are Synced again and `wsrep_cluster_size` has its former
  value. Do not continue otherwise. A node that misses more writes than the GCache holds gets a full state transfer, which slows or
  blocks its donor
recommendations_with_restart: [suspect-timeout]

facts:
  stored_membership: none    # a node that leaves no longer counts towards the quorum
  tls_ports: "[]"    # `served_expiry` reads the served certificate
  peer_addresses:
    about: The hosts in `wsrep_cluster_address`, and the IST and SST addresses of the other nodes.
    function: galera.peer_addresses
  own_cluster:
    about: The history and the members of the node's primary component.
    applies: running
    value: state.history ~ ' ' ~ counters.wsrep_incoming_addresses.split(',') | sort | join(',') if state.role == 'peer' else none
  identities: {function: galera.identities}
  start_requirements:
    about: The server's data, socket, PID file, logs, encryption keys, provider, listeners, buffer pool and disk space.
    function: galera.start_requirements
    if_unknown: {sst_setup: '', data_directories: []}
  peer_tls: {function: galera.peer_tls}
  start_conflicts:
    applies: running and not deployed
    function: galera.start_conflicts
    if_unknown: {time_zone_is_missing: false}

  server:
    secret: true
    needs: &client permission to run the mariadb client as `galera_user`
    ask: {sql: SHOW GLOBAL VARIABLES WHERE Variable_name NOT LIKE '%password%';}
    value: fields if fields.wsrep_on is defined else undef('the query failed')
  counters:
    needs: *client
    ask: {sql: "SHOW GLOBAL STATUS WHERE Variable_name LIKE 'wsrep%' OR Variable_name = 'Uptime';"}
    value: fields if fields.Uptime is defined else undef('the query failed')
  provider:
    secret: true
    value: Galera.provider_options(server.wsrep_provider_options)

  # --- the next restart ------------------------------------------------------------------------------------------------
  plugins:
    about: The libraries in mysql.plugin that the running server has loaded.
    needs: *client
    ask: {sql: {file: scripts/plugins.sql}}
    value: answer | regex_findall('(?m)^library=(.*)') if answer is not search('ERROR') else undef('the query failed')
  parsed:
    about: The options of the next start, from `mariadbd --help --verbose`.
    secret: true
    binary: arguments[0]
    runs: "[server.plugin_dir] + files | list"    # the option files choose the plugins
    command:
      file: scripts/parse_options.sh
      with:
        arguments: arguments[1:] | reject('match', '--$|--wsrep[-_](new[-_]cluster|start[-_]position)') | list
        plugin_directory: server.plugin_dir
        plugins: plugins
    value: answer
  planned:
    secret: true
    function: galera.planned
  planned_provider:
    secret: true
    value: Galera.provider_options(planned.wsrep_provider_options)
  unknown_provider_options:
    applies: parsed is search('(?m)^wsrep-on ')
    function: galera.unknown_provider_options
  config_error: {function: galera.config_error}
  next_time_zone: planned.default_time_zone | default('')    # a query quotes only whole facts
  time_zone_is_missing:
    applies: next_time_zone is match('(?i)(?!system$)[a-z]')
    needs: *client
    ask: {sql: "SELECT COUNT(*) FROM mysql.time_zone_name WHERE Name = {{ next_time_zone }};"}
    value: answer is match('0') if answer is match('\d') else undef('the query failed')
  compared: {function: galera.compared}
  provider_defaults: >-
    {'pc.weight': '1', 'pc.recovery': 'true', 'pc.ignore_sb': 'false', 'pc.ignore_quorum': 'false', 'gmcast.segment': '0'}
  differing_variables: {function: galera.differing_variables}
  unsaved_variables:
    about: The further variables that differ from the option files because of `SET GLOBAL`.
    applies: differing_variables
    needs: *client
    ask: {sql: "SELECT LOWER(VARIABLE_NAME) FROM information_schema.SYSTEM_VARIABLES WHERE GLOBAL_VALUE_ORIGIN = 'SQL';"}
    value: differing_variables | select('in', answer.split()) | list if answer is not search('ERROR') else undef('the query failed')
  other_changes: {function: galera.other_changes}
  running_settings:
    function: galera.running_settings
    value: answer | combine(dict(other_changes.running))
    if_unknown: &no_changes {other_changes: {running: [], next: []}}
  next_settings:
    function: galera.next_settings
    value: answer | combine(dict(other_changes.next))
    if_unknown: *no_changes
  settings_source: "'the option files'"
  tls_files: {function: galera.tls_files}
  certificate_files: tls_files | rejectattr(0, 'search', 'key$') | map('last') | unique | list
  client_only_tls: {function: galera.client_only_tls}
  required_files: tls_files | map('last') | unique | list + [planned.wsrep_provider] | select('match', '/') | list
  certificates_on_disk: {certificates: certificate_files}
  # A TLS handshake on the client port would count towards max_connect_errors.
  served_expiry:
    about: When the running server's certificate expires. The mariadb client logs in with TLS through the local socket.
    applies: server.have_ssl == 'YES' and server.ssl_cert
    needs: *client
    ask: {files: {file: scripts/served_expiry.sh, with: {socket: server.socket}}}
    value: fields.Ssl_server_not_after | default('')
  certificates: {function: galera.certificates}
  ignored_settings: {applies: not deployed, function: galera.ignored_settings}
  shared_settings: {function: galera.shared_settings}

  manager_bootstraps:
    applies: supervisor == 'systemd'
    command: systemctl show-environment | grep -c -e '--wsrep[-_]new[-_]cluster'
    value: answer != '0' if answer is match('\d+$') else undef('the command failed')
  bootstrap_setting:
    about: The setting with which the next start would bootstrap a cluster, or an empty string.
    function: galera.bootstrap_setting
  bootstrap_script:
    about: >-
      The command with which the host's boot can bootstrap a cluster, with `text`, `certain` (whether it has no condition) and `forces`
      (whether its script overrides `safe_to_bootstrap`). It is none if there is no such command.
    function: galera.bootstrap_script
  seed_hosts: {function: galera.seed_hosts}
  seeds:
    about: How many other current members the next start would find in `wsrep_cluster_address`.
    command:
      file: scripts/seeds.sh
      with: {seed_hosts: seed_hosts, member_hosts: Galera.member_hosts(counters)}
    value: Galera.seeds(answer, counters, galera_arbitrators | int)

  # --- the quorum ------------------------------------------------------------------------------------------------------
  weight:
    about: The node's `pc.weight`.
    value: Galera.provider_option(provider, 'pc.weight') | int
  total_weight:
    about: The weight of the primary component, including arbitrators.
    once: true
    value: counters.wsrep_cluster_weight | default(0) | int or undef('the node is not in the primary component')
  node_state:
    about: "`Synced`, or the state in which the node does not serve as a full member."
    function: galera.node_state
  site:
    about: The node's `raft_zone`, or else its `gmcast.segment`.
    value: "'zone ' ~ declared_zone if declared_zone else 'segment ' ~ Galera.provider_option(provider, 'gmcast.segment')"
  quorum_options:
    about: The provider's options that decide what a node does without a quorum.
    function: galera.quorum_options

  # --- data ------------------------------------------------------------------------------------------------------------
  engine_tables:
    about: Up to 1,000 tables whose storage engine Galera does not replicate, with that engine.
    once: true
    needs: &tables a MariaDB user with all privileges as `galera_user`, and permission to run the client as that user
    ask: {sql: {file: scripts/engine_tables.sql}}
    value: Galera.engine_tables(answer, server) if answer is not search('(?m)^ERROR') else undef('the query failed')
  keyless_tables:
    about: Up to 1,000 InnoDB tables without a primary key.
    once: true
    needs: *tables
    ask: {sql: {file: scripts/keyless_tables.sql}}
    value: answer | regex_findall('(?m)^table=(.*)') | sort if answer is not search('(?m)^ERROR') else undef('the query failed')

  # --- state transfers -------------------------------------------------------------------------------------------------
  sst_setup:
    about: The missing programs of the node's `wsrep_sst_method`, and the login in `wsrep_sst_auth`. The login is not tried.
    secret: true
    as_node: true
    runs: "['my_print_defaults']"
    command:
      file: scripts/sst_setup.sh
      with:
        method: planned.wsrep_sst_method
        overrides: arguments | select('match', '--(datadir|log.bin|log.error)=') | list
        node_path: environment.PATH | default('/usr/local/bin:/usr/bin:/bin')
        defaults_options: arguments | select('match', '--defaults-') | list
    value: answer if status == 0 else undef('the command failed')
  sst_user: sst_setup | regex_findall('(?m)^user=(.*)') | join
  sst_account:
    about: The password hash and the privileges of the user in `wsrep_sst_auth`.
    secret: true
    applies: sst_user
    needs: *tables
    ask:
      sql: >-
        SELECT Priv FROM mysql.global_priv WHERE User = {{ sst_user }} AND 'localhost' LIKE Host
        ORDER BY Host = 'localhost' DESC, LENGTH(Host) DESC LIMIT 1;
    value: (answer or '{}') | from_json if answer is match('[{]|$') else undef('the query failed')
  sst_problems:
    about: What the node is missing as the donor or the joiner of a state snapshot transfer.
    function: galera.sst_problems
  only_donor:
    about: The donor in `wsrep_sst_donor` if it is the only node that may be used, or an empty string.
    value: planned.wsrep_sst_donor if ',' not in planned.wsrep_sst_donor else ''
  gcache:
    about: The size of the GCache, the bytes that were replicated since the node started, and the seconds since then.
    function: galera.gcache

  # --- the cluster state -----------------------------------------------------------------------------------------------
  readiness:
    needs: *client
    ask: {sql: {file: scripts/health.sql}}
    value: fields if fields.wsrep_ready is defined and fields.wsrep_on is defined else undef('the query failed')
  health:
    about: Why the node does not serve clients as a full member, or an empty string.
    function: galera.health
  saved_counts:
    about: The row counts of InnoDB's tables and partitions that a restart keeps. Only drills and `observe` read them.
    applies: in_drill
    needs: *tables
    ask: {sql: {file: scripts/saved_counts.sql}}
  objects:
    about: The node's databases and tables, and the size of the primary component.
    needs: *tables
    ask: {sql: {file: scripts/objects.sql}}
    value: Galera.objects(answer, readiness, saved_counts)
  state_launchers: "{'scripts': ['docker-entrypoint.sh', 'mariadbd-safe', 'mysqld_safe'], 'clients': '(mariadb|mysql) (.* )?(-e|--execute)'}"
  state_accounts: {function: passwords.of_node}
  node_accounts:
    about: The users and roles, with checksums of their grants and digests of their password hashes.
    secret: true
    needs: *tables
    ask: {sql: {file: scripts/accounts.sql}}
    value: Galera.accounts(answer)
  state_schema:
    about: The columns and indexes of up to 1,000 tables, and the sequences. Only drills and `observe` read them.
    needs: *tables
    ask: {sql: {file: scripts/schema.sql}}
    value: Galera.schema(answer)
  state_log: {function: galera.replicated_log}
  state_omissions:
    applies: in_procedure
    value: "{'AUTO_INCREMENT counters': 'each node has its own, and a state transfer can lower them'}"

  # --- the clients' access ---------------------------------------------------------------------------------------------
  client_access:
    about: The addresses and users of the node's sessions, and the settings and accounts with which it refuses clients.
    applies: running
    needs: *tables
    ask: {sql: {file: scripts/client_access.sql}}
    value: Galera.client_access(answer, server, node, address) if answer is not search('(?m)^ERROR') else undef('the query failed')

  # --- the next stop ---------------------------------------------------------------------------------------------------
  unfinished_work:
    needs: the privilege PROCESS
    ask: {sql: {file: scripts/unfinished_work.sql}}
    value: answer if answer is not search('(?m)^ERROR') else undef('the query failed')
  stop_obstacles: {applies: running, function: galera.stop_obstacles}
  stop_waits: {function: galera.stop_waits}
  stop_sequence: >-
    'a node waits for its appliers, which a session with a table or backup lock blocks until it disconnects, and then for
    rollbacks and InnoDB'

rules:
  unreplicated-tables:
    about: Tables use a storage engine on disk that Galera does not replicate, such as MyISAM or Aria.
    kind: data
    expendable: true
    for_each: engine_tables | rejectattr(1, 'equalto', 'MEMORY')
    item: item[0]
    critical: true
    evidence: the table {{ item[0] }} uses {{ item[1] }}
    consequence: each row exists only on the node that wrote it, and is lost with that node or with its next state snapshot transfer
    fix: &convert_to_innodb >-
      stop the writes to the table, and dump it on every node, because each node has different rows. Merge the rows into a new
      InnoDB table through one node, and swap the tables with `RENAME TABLE`. Keep the dumps until you have verified the rows on all
      nodes. Do not use `ALTER TABLE ... ENGINE=InnoDB`, which leaves the nodes inconsistent
    refuses: [restart, partition]    # a state snapshot transfer replaces the node's rows

  # The rows are not counted, because opening a MEMORY table for the first time writes to the binary log.
  memory-tables:
    about: Tables use the MEMORY engine, whose rows are neither stored nor replicated.
    kind: data
    expendable: true
    for_each: engine_tables | selectattr(1, 'equalto', 'MEMORY')
    item: item[0]
    critical: true
    evidence: the table {{ item[0] }} uses MEMORY
    consequence: stopping a node deletes the rows that it has written. That is acceptable only if the application can rebuild them
    fix: *convert_to_innodb
    refuses: [restart]

  table-without-primary-key:
    about: Tables have no primary key.
    kind: data
    for_each: keyless_tables
    evidence: the table {{ item }} has no primary key
    consequence: other nodes scan the table for each changed row, which can stall all writes, and Galera does not support DELETE on it
    fix: >-
      in a maintenance window, run `ALTER TABLE ... ADD PRIMARY KEY` through one node, with existing columns that are unique and
      never NULL. It blocks all writes in the cluster, and needs space for a copy of the table. If there are no such columns, copy
      the rows into a new table, because an added AUTO_INCREMENT column can differ between the nodes

  bootstrap-left-on:
    about: A node would bootstrap a cluster at its next start or boot, instead of joining this one.
    kind: restart
    applies: cluster_size > 1
    when: bootstrap_setting or bootstrap_script
    critical: loses_quorum if bootstrap_setting else bootstrap_script.certain and (bootstrap_script.forces or loses_quorum)
    evidence: "{{ bootstrap_setting or bootstrap_script.text }}"
    consequence: >-
      after a {{ 'crash or restart' if bootstrap_setting else 'reboot' }}, a node that bootstraps founds a second cluster that accepts
      writes. If grastate.dat does not mark it as safe to bootstrap, it refuses to start instead
    causes:
      script:
        when: not bootstrap_setting
        fix: >-
          make the boot start the node's service normally, and leave grastate.dat unchanged. Bootstrap only after checking that all nodes
          are down and that this node has the latest data. If the script already checks both, accept this finding. No restart is needed
      option:
        when: bootstrap_setting is search('wsrep_new_cluster')
        fix: remove `wsrep_new_cluster` from the option files. No restart is needed
      unit:
        when: bootstrap_setting is search('--wsrep-new-cluster')
        fix: >-
          remove `--wsrep-new-cluster` from the unit and its environment files, and run `systemctl daemon-reload`. If `systemctl
          show-environment` has it, unset that variable. No restart is needed
    fix: >-
      list all nodes in `wsrep_cluster_address` in the option files. No restart is needed. Do not use `SET GLOBAL wsrep_cluster_address`,
      which disconnects the node
    refuses:
      restart: bootstrap_setting
      reboot: not bootstrap_setting and bootstrap_script.certain
    out_after_restart: bootstrap_setting or bootstrap_script.certain

  incomplete-cluster-address:
    about: "`wsrep_cluster_address` omits members of the cluster."
    kind: restart
    when: not bootstrap_setting and seeds[0] < seeds[1]
    evidence: wsrep_cluster_address names {{ seeds[0] }} of the {{ seeds[1] }} other members
    consequence: the node may not find the cluster when it restarts while the members that it names are down
    fix: >-
      list all nodes in `wsrep_cluster_address` in the option files. Do not use `SET GLOBAL`, which disconnects the node
    refuses:
      restart: seeds[0] == 0

  weight-on-one-node:
    about: Because of `pc.weight`, one node holds at least half of the cluster's weight.
    kind: placement
    applies: nodes | rejectattr('weight', 'equalto', 1) | list
    when: 2 * weight >= total_weight
    critical: true
    evidence: its pc.weight is {{ weight }} of a total of {{ total_weight }}
    consequence: if the node crashes, the other nodes lose the primary component and refuse all queries
    fix: >-
      check that the cluster has at least three members, and that all nodes are Synced. On each node whose weight is not 1, run
      `SET GLOBAL wsrep_provider_options = 'pc.weight=1'`, and wait until `wsrep_cluster_weight` changes before the next node. Also
      remove `pc.weight` from the option files. If the plugin wsrep-provider rejects the statement, set `wsrep_provider_pc_weight`
    follows_from: [cluster-split]

  weight-in-one-zone:
    about: One zone holds at least half of the cluster's weight. Without `raft_zone`, each `gmcast.segment` counts as a zone.
    kind: placement
    # `quorum-in-one-zone` covers declared zones with equal weights.
    applies: >-
      not on_one_host and nodes | groupby('site') | length > 1
      and (nodes | rejectattr('weight', 'eq', 1) | list or not nodes | selectattr('declared_zone') | list)
    when: 2 * nodes | selectattr('site', 'equalto', site) | sum(attribute='weight') >= total_weight
    critical: true
    evidence: >-
      {{ site }} has a weight of {{ nodes | selectattr('site', 'equalto', site) | sum(attribute='weight') }}
      of a total of {{ total_weight }}
    consequence: if that zone fails, the other nodes lose the primary component and refuse all queries
    fix: >-
      spread the weight over at least three zones, so that no zone holds half of it. An arbitrator (garbd) is enough in the third.
      Add one member at a time, and wait until all nodes are Synced before you remove a member. A new node's state transfer slows or
      blocks its donor
    follows_from: [cluster-split]

  node-not-synced:
    about: >-
      A running node is outside the primary component, desynchronized, in a state transfer, or set to reject queries. That is critical if
      the primary component could not lose another node.
    kind: placement
    when: node_state != 'Synced'
    critical: node_state in ['non-Primary', 'Disconnected'] and voters | difference(voters_out) | length + galera_arbitrators | int <= 2
    evidence: the node is {{ node_state }}
    consequence: the node cannot take over the clients of a failed node, or serve as its donor
    causes:
      outside:
        when: node_state in ['non-Primary', 'Disconnected']
        fix: >-
          find out from the node's log why it has left the primary component, and restore its connections. Do not bootstrap it while
          another node is Primary
      rejects:
        when: node_state == 'set to reject queries'
        fix: once the maintenance has ended, run `SET GLOBAL wsrep_reject_queries = NONE`
      joining:
        when: node_state is match('Join')
        fix: wait until the node has received its state transfer and has caught up
    fix: >-
      wait for a state transfer, a backup or a schema change to end. Only then turn `wsrep_desync` off, which can stall all writes until
      the node has caught up
    refuses: [node-loss]
    transient: true
    out_now: node_state in ['non-Primary', 'Disconnected']

  quorum-ignored:
    about: "`pc.ignore_sb` or `pc.ignore_quorum` lets a node accept writes without a quorum."
    kind: setting
    for_each: "['pc.ignore_sb', 'pc.ignore_quorum']"
    when: quorum_options[item]
    evidence: "{{ item }} is on"
    consequence: in a partition, both sides can accept writes, and the writes of one side are lost
    fix: >-
      check that all nodes report the same `wsrep_cluster_size`, and add an arbitrator first if it is 2. Then run
      `SET GLOBAL wsrep_provider_options = '{{ items | join('=false; ') }}=false'` on each affected node, and remove the option from
      its option files. A node without a quorum then refuses queries. If the plugin wsrep-provider rejects the statement, set its
      variable for the option, such as `wsrep_provider_pc_ignore_sb`
    refuses: [partition]

  no-automatic-recovery:
    about: "`pc.recovery` is off, so the nodes do not store the primary component."
    kind: return
    when: not quorum_options['pc.recovery']
    evidence: pc.recovery is off
    consequence: after a power loss of all nodes, the cluster stays down until someone bootstraps it
    fix: >-
      remove `pc.recovery` from `wsrep_provider_options` in the option files, keep the other options, and restart the node
    fix_restarts: true

  commits-not-synced:
    about: InnoDB does not sync its log at each commit.
    kind: data
    when: galera_flush_log | int not in [1, 3]
    evidence: innodb_flush_log_at_trx_commit is {{ galera_flush_log }}
    consequence: a power loss of all nodes loses the last second of acknowledged writes
    fix: >-
      accept the finding if the nodes cannot lose power together. Otherwise run `SET GLOBAL innodb_flush_log_at_trx_commit = 1` on
      one node at a time, and also set it in the option files. Check the commit latency after each node, because one slow disk then
      throttles the whole cluster

  sst-unusable:
    about: A node is missing a program or a valid login that its `wsrep_sst_method` needs.
    kind: role
    for_each: sst_problems
    evidence: "{{ item }}"
    consequence: a state snapshot transfer to or from this node fails, so a node that needs a full copy cannot rejoin
    causes:
      program:
        when: item is search('is not installed')
        fix: install the missing program. Choose the server's version of MariaDB's packages, because a package upgrade restarts the server
      privilege:
        when: item is search('the privilege')
        fix: grant the missing privileges on `*.*` to the user in `wsrep_sst_auth`, through one node
    fix: >-
      correct `wsrep_sst_auth` in the option files and with `SET GLOBAL`, and check that its user exists and is not locked. Do not change
      that user's password, because the other nodes use it
    refuses: [node-loss]

  single-sst-donor:
    about: "`wsrep_sst_donor` names one node, without the trailing comma that allows other donors."
    kind: restart
    when: only_donor
    evidence: wsrep_sst_donor is {{ only_donor }}
    consequence: the node cannot rejoin while that donor is unavailable
    fix: append a comma to `wsrep_sst_donor` in the option files

  small-gcache:
    about: At the average write rate, the GCache holds less than 15 minutes of writes.
    kind: headroom
    applies: cluster_size > 1
    when: gcache.written > gcache.size and gcache.size * gcache.seconds < 900 * gcache.written
    evidence: >-
      gcache.size is {{ gcache.size | human_readable }}, which holds about
      {{ (gcache.size * gcache.seconds / gcache.written) | int }} s of writes
    consequence: a node that is down for longer needs a full state snapshot transfer, which also slows or blocks its donor
    fix: >-
      check that the GCache's disk has room for the new size, because the node allocates the whole file when it starts. Raise
      `gcache.size` within the existing `wsrep_provider_options`, and restart the node at a time with few writes
    fix_restarts: true

  # --- the fixes of general rules --------------------------------------------------------------------------------------
  node-down:
    extends: true
    fix: >-
      find the cause in the node's log, and start one node at a time. Never run `galera_new_cluster` while another node is running.
      If all nodes are down, run it only on the node with the latest data, because the other nodes' data is replaced

  pending-changes:
    extends: true
    fix: >-
      {% if items | intersect(['wsrep_on', 'wsrep_cluster_name']) %}restore the running `wsrep_on` and `wsrep_cluster_name` in the
      option files, and do not restart before that. The node would not rejoin the cluster{% else %}make the option files match the
      running process, or restart the node to apply the change{% endif %}
    fix_restarts: not items | intersect(['wsrep_on', 'wsrep_cluster_name'])
    critical: loses_quorum and items | intersect(['wsrep_on', 'wsrep_cluster_name'])
    refuses:
      restart: &changes_identity items | intersect(['wsrep_on', 'wsrep_cluster_name'])
    out_after_restart: *changes_identity

  settings-differ:
    extends: true
    fix: >-
      give all nodes the same value in their option files, and restart those that change.
      {%- if items | selectattr('name', 'equalto', 'lower_case_table_names') | list %} Do not change `lower_case_table_names` on a
      node with data, because its tables can become inaccessible. Replace that node instead.{% endif %}
      {%- if items | selectattr('name', 'equalto', 'read_only') | list %} Keep `read_only` off on the nodes that the application
      writes to.{% endif %}
    fix_restarts: true

  disk-space:
    extends: true
    fix: >-
      enlarge the file system, or delete old logs. Never delete files in the data directory by hand. Use `PURGE BINARY LOGS` only
      for logs that every replica and a verified backup have

  cluster-split:
    extends: true
    fix: >-
      {{ Replicas.split_precautions() }} stop it, list all nodes in its `wsrep_cluster_address`, and rename its grastate.dat. Start it
      without `galera_new_cluster`, and wait until it is Synced. The state transfer replaces its data

  accounts-differ:
    extends: true
    fix: >-
      find out which password the account's clients use, because the majority of the nodes can have the outdated one. Then run
      `ALTER USER ACCOUNT IDENTIFIED BY 'PASSWORD'` on one node, with `wsrep_on` enabled so that it is replicated. For a missing
      account, run the output of `SHOW CREATE USER` and `SHOW GRANTS` on each node that is missing it, after `SET wsrep_on = OFF`

  client-locked-out:
    extends: true
    for_each: Galera.refused_clients(client_access, nodes | map(attribute='client_access'), cluster_size)
    consequence: if this node fails, the client cannot move to those nodes
    causes:
      account:
        when: item.cause == 'account'
        fix: >-
          if the client is not supposed to use this account, give it other credentials and make it reconnect. Otherwise correct the
          account on one node, with `wsrep_on` enabled. Run `ALTER USER USER@HOST ACCOUNT UNLOCK` if it is locked, and
          `ALTER USER USER@HOST IDENTIFIED BY 'PASSWORD'` with the client's password if that has expired. If no account matches, create one
          for the client's IP address, with the client's password and privileges
        fix_restarts: false
    fix: >-
      if the client is supposed to have access, correct the cause on the other nodes. Run `ALTER USER ... ACCOUNT UNLOCK` for a locked
      account, and replace an account's host name with the client's IP address. For `require_secure_transport`, enable TLS in the client.
      Only `bind_address` and `skip_networking` need a restart
    fix_restarts: true
    refuses: {restart: &no_other_node items | selectattr('certain') | list, partition: *no_other_node}
    triggered_by: restart
    triggered_action: check that the client has reconnected
