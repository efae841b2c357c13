# The audit rules for PostgreSQL under Patroni. docs/reference/audit-rules.md documents the keys.
#
# Limits of the audit and of the cluster state:
# - Patroni reports few of its running settings. Pending changes are found for PostgreSQL's parameters, `scope`, the data directory, the
#   port, and the tags `nofailover` and `nosync`.
# - An `archive_command` that hangs is reported only after a minute, so a shorter drill does not detect it.
# - A node logs in to at most six members. It tries no login with `credcheck.max_auth_failure`, or if an LDAP, PAM, RADIUS or BSD entry
#   can match the role. The other members are assumed to have the same settings.
# - `client-locked-out` is unchecked if pg_hba.conf has an error or has changed since the last reload, and with role-specific entries
#   such as `pg_hba_primary`. The options of an authentication method are not evaluated.
# - With `remove_data_directory_on_rewind_failure` or `remove_data_directory_on_diverged_timelines`, Patroni copies all data again after
#   a failed rewind. `rewind-would-fail` then reports only a FIFO, and an entry that pg_basebackup cannot read.
# - A standby leader with `restore_command` counts as healthy without a check that new WAL arrives.
# - A session can report its deletions 10 s late. After a failover, a table that was never analyzed has no row count. A replica's data
#   files are not compared.
restart_procedure: >-
  begin only if `patronictl list` shows a leader, and every replica without lag. Restart Patroni's service on one replica at a time,
  and wait until that replica streams again without lag. Do not continue if it does not. Then run `patronictl switchover`, and
  restart the former primary last. The switchover disconnects the primary's clients. With `synchronous_mode_strict`, commits wait
  while no replica is running

facts:
  stored_membership: none    # the members do not vote
  peer_addresses:
    about: The REST API and PostgreSQL of each member, and the configured addresses of etcd or ZooKeeper.
    function: patroni.peer_addresses
  peer_tls: {function: patroni.peer_tls}
  seeds_in_configuration:
    about: The cluster's path in the DCS, at each address of the DCS.
    value: Peers.seeds(Peers.at('DCS', dcs_endpoints, 2379)) | product([dcs_path]) | map('join', ' ') | list
  dcs_path: >-
    patroni_variables.PATRONI_NAMESPACE | default(local.namespace) | default('service') | trim('/') ~ '/' ~ status_page.patroni.scope
  identities: Identities.literal(dict(name=member_name), 'name')
  start_requirements:
    about: PostgreSQL's data, binaries, locales, shared memory and directories for sockets, statistics and logs, and Patroni's listener, log and `pgpass`.
    function: patroni.start_requirements
    if_unknown: {next_server: {}, changed_dcs_login: false, file_settings: {}}
  start_conflicts:
    applies: running and not deployed
    function: patroni.start_conflicts
    if_unknown: {next_server: {}, leader_dcs_login: {}, slots: [], installed_version: '', members: [], status_page: {}}
  installed_version:
    about: The major version in the postgres binary of the next start, or an empty string.
    in_container: true
    command:
      file: scripts/installed_version.sh
      with:
        program: "[bin_directory, 'postgres'] | path_join"
        search_path: next_environment.PATH | default(environment.PATH) | default('/usr/local/bin:/usr/bin:/bin')
  dcs_login: {secret: true, function: patroni.start_dcs_login}
  leader_dcs_login: {secret: true, once: true, value: dcs_login}
  changed_dcs_login:
    about: Whether the node logs in to the DCS, and its configuration is newer than its process.
    applies: dcs_login.password != '' or dcs_login.token != ''
    paths: config_files
    value: answer | selectattr('changed') | list | length > 0

  # --- Patroni's configuration -----------------------------------------------------------------------------------------
  config_files: files | select('search', '[.]ya?ml$') | list
  document: {secret: true, function: patroni.document}
  configured: document | length > 0 or 'PATRONI_SCOPE' in patroni_variables
  local:
    secret: true
    value: document if configured else undef('the configuration of Patroni is missing or invalid')
  dynamic:
    secret: true
    once: true
    ask: {api: /config}
    value: json if status == 200 else undef('the request failed')
  postgresql:
    secret: true
    function: patroni.effective_postgresql
  logins:
    secret: true
    value: >-
      {'superuser': {}, 'replication': {}, 'rewind': {}} | combine(Patroni.section(local, 'postgresql.authentication'), recursive=true)
  patroni_variables:
    secret: true
    value: dict(next_environment | dictsort | selectattr(0, 'match', 'PATRONI_'))
  bin_directory: patroni_variables.PATRONI_POSTGRESQL_BIN_DIR | default(local.postgresql.bin_dir) | default('', true)

  members:
    once: true
    ask: {api: /cluster}
    value: json.members if status == 200 else undef('the request failed')
  status_page:
    applies: running
    ask: {api: /patroni}
    value: json
  server:
    about: PostgreSQL's settings, apart from commands, with the files that its configuration names.
    needs: &superuser a PostgreSQL superuser as `patroni_user`, and permission to run psql as that user
    ask: {sql: {file: scripts/server.sql}}
    value: json if json.data_directory is defined else undef('the role cannot read all settings')

  # --- the next restart ------------------------------------------------------------------------------------------------
  file_settings:
    secret: true
    needs: *superuser
    ask: {sql: {file: scripts/file_settings.sql}}
    value: json
  fatal_errors: {function: patroni.fatal_errors}
  overwritten_errors:
    about: The errors in files that Patroni writes again before it starts PostgreSQL.
    value: file_settings.errors | map(attribute='text') | reject('in', fatal_errors) | list
  # `patroni --validate-config` cannot be used. It rejects the ports of a running node, and settings that are optional.
  missing_settings: {function: patroni.missing_settings}
  content_error:
    applies: configured or not config_files
    value: >-
      "Patroni's configuration does not set " ~ missing_settings | join(', ') if missing_settings else fatal_errors | join('; ')
  config_error: config_files | join(', ') ~ ' is empty or not valid YAML' if content_error is none else content_error

  local_parameters: {function: patroni.local_parameters}
  running_settings: {function: patroni.running_settings}
  next_settings: {function: patroni.next_settings}
  next_data_directory: {function: patroni.next_data_directory}
  ignored_settings: {applies: running, function: patroni.ignored_settings, if_unknown: {server: {}, file_settings: {}}}
  settings_source: "'the configuration of Patroni or PostgreSQL'"

  next_server:
    secret: true
    value: server | combine(file_settings['values'] or {})
  patroni_tls_files: {secret: true, function: patroni.patroni_tls_files}
  postgresql_tls_files: >-
    next_server | dictsort | selectattr(0, 'match', 'ssl_(cert|key|ca|crl)_file$') | selectattr(1) | list
    if next_server.ssl | bool else []
  certificate_files: {function: patroni.certificate_files}
  required_files: {function: patroni.required_files}
  preloaded_libraries: {function: patroni.preloaded_libraries}
  tls_ports: {function: patroni.tls_ports}
  client_only_tls: {function: patroni.client_only_tls}

  shared_settings:
    needs: *superuser
    ask: {sql: {file: scripts/shared_settings.sql}}
    value: json

  competing_units:
    about: The distribution's own PostgreSQL units that start at boot, with the data directory or the port of this node.
    applies: supervisor == 'systemd'
    command:
      file: scripts/competing_units.sh
      with: {data_directory: data_directories | first, port: patroni_postgresql_port | int}
    value: answer | regex_findall('(?m)^(\S+[.]service):.(data directory|port)$') if status == 0 else undef('the command failed')

  # --- what a failover loses -------------------------------------------------------------------------------------------
  slots:
    about: The node's replication slots, with the bytes of WAL that each retains.
    needs: &psql permission to run psql as `patroni_user`
    ask: {sql: {file: scripts/slots.sql}}
    value: json
  slot_names: {function: patroni.usable_slots}
  never_synchronous:
    about: Whether the node's tags keep it from becoming the synchronous standby, which is the only replica that `synchronous_mode` promotes.
    applies: status_page and (status_page.get('tags', {}).get('nosync') or status_page.get('tags', {}).get('sync_priority') == 0)
    value: dynamic.get('synchronous_mode') | string | lower in ['on', 'true', 'yes', '1']
  promotable:
    about: Whether the node is a replica that Patroni is allowed to promote.
    value: not (leader or state.cannot_lead or never_synchronous)
  recreated_slots:
    about: The physical slots that Patroni creates on a new primary, for its members and from `slots`.
    once: true
    function: patroni.recreated_slots
  session_options:
    about: The option that keeps login triggers from firing. It needs PostgreSQL 17 and a superuser.
    needs: *psql
    ask: {sql: "SELECT count(*) FROM pg_settings WHERE name = 'event_triggers' AND current_setting('is_superuser') = 'on';"}
    value: "'-c event_triggers=off' if answer == '1' else '' if answer == '0' else undef('the request failed')"
  database_catalogs:
    about: The unlogged tables and the C functions of the first 50 databases. psql connects to each through the local socket, read-only.
    once: true
    needs: *superuser
    ask:
      shell:
        file: scripts/catalog.sh
        with: &session
          psql: patroni_psql
          socket_directory: patroni_socket_dir
          port: patroni_postgresql_port
          database: patroni_database
          options: session_options
    value: answer | regex_findall('(?m)^[{].*') | map('from_json') | list if answer is search('(?m)^complete$') else undef('the request failed')
  catalog:
    about: The unlogged tables that hold data, and the libraries of C functions, in the first 50 databases.
    once: true
    function: patroni.catalog
  primary_plugins:
    once: true
    value: slots | map(attribute='plugin') | select | unique | list
  needed_libraries:
    about: The libraries of the databases' extensions and of the primary's logical slots.
    applies: server.dynamic_library_path == '$libdir'
    paths: Patroni.library_paths(catalog.libraries + primary_plugins, server.libraries)

  # --- candidates for promotion ----------------------------------------------------------------------------------------
  # The primary's position is read first, so that ongoing writes do not appear as lag.
  primary_position:
    once: true
    value: state.last_applied if leader else none
  lag:
    about: The bytes of WAL that a replica has not received.
    applies: running
    function: patroni.lag
  running_obstacle:
    applies: running
    function: patroni.running_obstacle
  obstacle:
    about: Why the node would not be promoted now, or an empty string.
    value: "'is not running' if running_obstacle is none else running_obstacle"
  receiver:
    about: The status of a replica's WAL receiver. It is `primary` on the primary.
    needs: *superuser
    ask: {sql: {file: scripts/receiver.sql}}
    value: json
  follows_archive:
    about: Whether the node leads a standby cluster, and gets its WAL with `restore_command`. It is none for a node that streams.
    applies: receiver not in ['primary', 'streaming', 'paused in its replay']
    function: patroni.follows_archive
  fixed_standbys:
    about: >-
      For a `synchronous_standby_names` that Patroni does not manage: how many standbys a commit waits for, and how many of the
      listed standbys are connected.
    applies: leader and patroni_mode == 'asynchronous' and patroni_synchronous_commit not in ['local', 'off', false]
    needs: *superuser
    ask: {sql: {file: scripts/fixed_standbys.sql}}
    value: json
  restores_wal: postgresql.recovery_conf.restore_command | default('', true) != ''
  wal_segments: &wal_segments
    about: The WAL files of a delayed replica that is not connected, and that follows the primary directly.
    applies: state.witness and receiver == 'not connected' and not restores_wal and not Patroni.lookup(status_page, 'tags.replicatefrom')
    needs: *superuser
    ask: {sql: {file: scripts/wal_segments.sql}}
    value: json
  primary_wal_segments:
    <<: *wal_segments
    about: The WAL files of the primary, in the same case.
    on_leader: true
  removed_wal:
    applies: state.witness and receiver == 'not connected' and not restores_wal
    function: patroni.removed_wal
    if_unknown: {wal_segments: null, primary_wal_segments: null}
  retains_wal:
    about: Whether a replica that was down can get the WAL that it missed, from a replication slot or from the archive.
    value: postgresql.use_slots | default(true) | bool or restores_wal
  timeouts: {once: true, value: "[patroni_ttl, patroni_loop_wait, patroni_retry_timeout] | map('int') | list"}
  has_tight_ttl:
    about: Whether `ttl` has room for two `retry_timeout`s but not for three. It is false for Patroni's defaults, which passed 20 of 20 drills.
    once: true
    value: timeouts != [30, 10, 10] and 2 * timeouts[2] <= timeouts[0] - timeouts[1] < 3 * timeouts[2]
  watchdog_mode: local.watchdog.mode | default('automatic') | string | lower
  watchdog_device:
    about: The watchdog device, or none if `watchdog.mode` is off.
    applies: watchdog_mode in ['auto', 'automatic', 'require', 'required']
    paths: "[local.watchdog.device | default('/dev/watchdog')]"
    value: answer[0]

  # --- the DCS ---------------------------------------------------------------------------------------------------------
  dcs_kind:
    about: The DCS's section in Patroni's configuration.
    function: patroni.dcs_kind
  dcs_endpoints:
    about: The addresses of etcd or ZooKeeper in Patroni's configuration.
    function: patroni.dcs_endpoints

  # --- the other role --------------------------------------------------------------------------------------------------
  archiving:
    secret: true
    needs: *superuser
    ask: {sql: {file: scripts/archiving.sql}}
    value: json
  archives:
    about: Whether the node is configured to archive WAL as the primary. A placeholder such as `/bin/true` does not count.
    value: archiving.library or archiving.on and archiving.command is not match('\s*((/usr)?(/bin/)?true|:|cd [.]|exit 0)?\s*(#|$)')
  # The commands run only on the primary, so they are inspected instead.
  archive_programs: {function: patroni.archive_programs}
  archive_directories: {function: patroni.archive_directories}
  scripts: {secret: true, function: patroni.scripts}
  used_paths: {function: patroni.used_paths}
  runtime_paths: dict(used_paths | map(attribute=1) | zip(used_paths | map('last')))
  unusable:
    about: The programs and directories of the node's commands that it cannot use, as pairs of a setting and the problem.
    as_node: true
    command:
      file: scripts/unusable.sh
      with:
        search_path: environment.PATH | default('/usr/local/bin:/usr/bin:/bin')
        required_programs: Patroni.required_programs(scripts, bin_directory)
        archive_command: "'unused' if not archiving.on else 'set' if archiving.command | trim else 'empty'"
        archive_programs: archive_programs
        archive_directories: archive_directories
        data_directory: data_directories | first
    value: Patroni.unusable(answer, used_paths, unit_access) if status == 0 else undef('the request failed')
    if_unknown: {unit_access: {}}
  archiver_problem:
    about: How the archiver is failing now, or an empty string.
    needs: *superuser
    ask: {sql: {file: scripts/archiver_problem.sql}}
    value: json
  rewinds:
    about: Whether `use_pg_rewind` is set.
    value: postgresql.use_pg_rewind | default(false) | bool
  rewind_problem:
    about: Why a former primary with diverged WAL could not rejoin, or an empty string.
    function: patroni.rewind_problem
  data_files:
    about: The special, linked, unreadable and read-only files in the data directory, and the names of other files that hold no relation or WAL.
    applies: running and rewinds and cluster_size > 1 and (leader or promotable)
    as_node: true
    command:
      file: scripts/data_files.sh
      with: {data_directory: data_directories | first}
    value: Patroni.data_files(answer, data_directories | first, status_page.server_version, postgresql)
  peer_credentials: {secret: true, function: patroni.peer_credentials}
  peer_roles: peer_credentials.values() | map(attribute='PGUSER') | list
  password_verifiers:
    about: The password verifiers of the roles for replication and pg_rewind.
    secret: true
    needs: *superuser
    ask:
      sql: >-
        SELECT json_object_agg(rolname, rolpassword) FROM pg_authid
        WHERE rolname IN ({{ peer_roles | join(', ') }}) AND coalesce(rolvaliduntil > now(), true);
    value: json if answer else {}
  login_policy:
    about: The settings with which failed logins can lock a role out, together with `password_verifiers`.
    secret: true
    needs: *superuser
    ask: {sql: {file: scripts/lockout_settings.sql}}
    value: dict(json, verifiers=password_verifiers)
  login_plan: {secret: true, function: patroni.login_plan}
  # A standby accepts the same logins as a primary.
  login_results:
    about: >-
      psql connects over TCP to up to six other members, as the roles for replication and pg_rewind. It sends a password only if that
      matches the role's verifier.
    secret: true
    needs: *psql
    ask:
      shell:
        file: scripts/peer_logins.sh
        with:
          psql: patroni_psql
          attempts: login_plan.attempts | map(attribute='line') | list
    value: answer if answer is search('complete$') else undef('the request failed')
  refused_logins:
    about: The logins to other members that fail from this node, each as the purpose, the member and the error.
    function: patroni.refused_logins
  member_name: patroni_variables.PATRONI_NAME | default(local.name) | default('') | string

  # --- the clients' access ---------------------------------------------------------------------------------------------
  access:
    about: The entries of pg_hba.conf, without their options.
    needs: *superuser
    ask: {sql: {file: scripts/access.sql}}
    value: json
  leader_access: {once: true, applies: leader, value: access}
  clients:
    about: The addresses, roles and databases of the primary's sessions, and the roles with their groups and their kind of password.
    once: true
    needs: *superuser
    ask: {sql: {file: scripts/clients.sql}}
    value: json
  host_addresses: &host_addresses
    about: The addresses of the node's host. They are read only if pg_hba.conf differs from the primary's.
    applies: access.entries != leader_access.entries
    command: PATH=$PATH:/usr/sbin:/sbin; hostname -I 2>/dev/null || ip -o address show scope global | tr / ' ' | awk '{print $4}'
    value: answer.split() or undef('the addresses of the host are unknown')
  leader_addresses:
    <<: *host_addresses
    about: The addresses of the primary's host, in the same case.
    on_leader: true
  narrower_access:
    about: The entries of the primary's pg_hba.conf that admit a remote login which this node can refuse.
    applies: &is_candidate running and promotable and leader_access is not none
    function: patroni.narrower_access
    if_unknown: {postgresql: {}}
  brief_sessions:
    about: The logins of the sessions that begin on the primary within 3 s. They are sampled only if a node has `narrower_access`.
    applies: narrower_access
    on_leader: true
    needs: *superuser
    ask: {sql: {file: scripts/new_sessions.sql}}
    value: json
  locked_out_clients:
    applies: *is_candidate
    function: patroni.locked_out_clients
    if_unknown: {postgresql: {}, brief_sessions: []}

  # --- the cluster state -----------------------------------------------------------------------------------------------
  health_page:
    ask: {api: /health}
    value: json if json.state is defined else undef('the request failed')
  server_health:
    applies: health_page.state == 'running'
    needs: *psql
    ask: {sql: {file: scripts/health.psql}}
    value: answer if answer is match('receiver=') and answer is not search(':\s+[0-9A-Z]{5}:') else undef('the query failed')
  health:
    about: Why the node is not a working primary or a streaming replica, or an empty string.
    function: patroni.health
  objects:
    about: >-
      The databases and logical slots, and the tables and views of the first 200 databases. psql connects to each through the local
      socket, read-only.
    once: true
    needs: *psql
    ask:
      shell:
        file: scripts/objects.sh
        with: *session
    value: Patroni.objects(answer)
  definitions_output:
    about: The roles, and the grants, table definitions and sequences of the same databases. Only drills and `observe` read them.
    needs: *psql
    ask:
      shell:
        file: scripts/definitions.sh
        with: {<<: *session, key: Passwords.server_key()}
  state_launchers: "{'scripts': ['patroni', 'patroni.py'], 'clients': 'psql|dropdb|dropuser'}"
  state_accounts: {once: true, function: patroni.accounts}
  node_accounts:
    about: >-
      The node's own copy of the roles, with digests of their password hashes. Only an audit reads it, and not from a replica
      that is delayed on purpose.
    secret: true
    applies: running and not in_drill
    needs: *superuser
    ask: {sql: {file: scripts/accounts.sql}}
    value: Passwords.replicated(json) or none
  state_schema: {function: patroni.schema}
  state_log: {function: patroni.replicated_log}

  # --- the next stop ---------------------------------------------------------------------------------------------------
  wal_senders:
    about: The positions of the replication clients. A client that is behind is sampled until it makes progress, for up to 70 s.
    applies: running
    needs: *superuser
    ask: {sql: {file: scripts/wal_senders.sql}}
    value: json
    until: Patroni.senders_are_decided(samples)
  stop_obstacles: {applies: running, function: patroni.stop_obstacles, if_unknown: {archiver_problem: '', server: null}}
  stopping_checkpointer: {function: patroni.checkpointer}
  checkpointer_io:
    about: The I/O counters of the checkpointer during a shutdown.
    applies: stopping_checkpointer
    command: cd /proc/{{ stopping_checkpointer | quote }} && grep -q checkpointer cmdline && cat io || true
    as_node: true
  stop_progress: {function: patroni.stop_progress, if_unknown: {checkpointer_io: null}}
  stop_waits: {function: patroni.stop_waits}
  stop_sequence: >-
    'Patroni waits for `before_stop` and the DCS, and PostgreSQL for its sessions, a checkpoint, its replication clients and the
    archiver'
  switchover_sequence: >-
    'Patroni waits for a checkpoint, `before_stop` and the shutdown on the primary, and then for `pre_promote` and WAL replay on
    the candidate'

rules:
  slot-lost-in-failover:
    about: >-
      The primary has a replication slot that a replica does not have, and that Patroni would not create there. That is critical
      for a logical slot, because its consumer cannot resume.
    kind: data
    expendable: true
    applies: leader
    for_each: slots
    when: >-
      (item.type == 'logical' or item.name not in recreated_slots)
      and nodes | selectattr('promotable') | rejectattr('slot_names', 'contains', item.name) | list
    critical: items | selectattr('type', 'equalto', 'logical') | list
    evidence: >-
      the {{ item.type }} slot {{ item.name }} does not exist on
      {{ nodes | selectattr('promotable') | rejectattr('slot_names', 'contains', item.name) | map(attribute='node') | join(', ') }}
    consequence: a failover or switchover loses the slot, and its consumer loses the changes that it has not yet received
    fix: >-
      keep the slot's consumer connected, because Patroni can drop an inactive slot that is not declared. With
      `patronictl edit-config`, declare all slots under `slots`, and keep `postgresql.use_slots` on. Copy `type`, `database` and
      `plugin` exactly from pg_replication_slots, because Patroni drops a slot that differs.
      {% if items | selectattr('type', 'equalto', 'logical') | list %}To copy a logical slot, Patroni itself restarts all replicas
      at the same time, so check the precondition for restarts first. That interrupts their queries and synchronous commits, and
      turns `hot_standby_feedback` on. {% endif %}Wait until this finding is gone before any switchover
    fix_restarts: items | selectattr('type', 'equalto', 'logical') | list
    refuses: [failover]
    follows_from: [cluster-split]

  unlogged-tables:
    about: Unlogged tables hold data. They are not replicated.
    kind: data
    expendable: true
    for_each: catalog.unlogged
    evidence: the table {{ item }} is unlogged
    consequence: the table is empty after a failover, a switchover or a crash of PostgreSQL
    fix: >-
      unless the application can rebuild the data, run `ALTER TABLE ... SET LOGGED` on the primary as the
      table's owner, for one table at a time, and let the replicas catch up. It blocks all access to the table while it rewrites it,
      and needs free space for twice the table's size on every node
    refuses: [failover]

  asynchronous-replication:
    about: >-
      Commits do not wait for a replica, although `max_data_loss` is less than a failover can lose. That is critical if it allows
      no loss at all.
    kind: data
    applies: objectives.data_loss is defined and cluster_size > 1
    when: objectives.data_loss < patroni_ttl | int and (patroni_mode == 'asynchronous' or patroni_synchronous_commit in ['local', 'off', false])
    critical: objectives.data_loss == 0
    evidence: >-
      {{ 'synchronous_mode is off' if patroni_mode == 'asynchronous' else 'synchronous_commit is ' ~ (patroni_synchronous_commit or 'off') }},
      and max_data_loss is {{ '%g' % objectives.data_loss }} s
    consequence: a failover loses the acknowledged writes that no replica has received, for up to {{ patroni_ttl }} s (`ttl`)
    fix: >-
      check that a streaming replica has neither the tag `nosync` nor `nofailover`. Then run `patronictl
      edit-config{{ ' -s synchronous_mode=true' if patroni_mode == 'asynchronous' else '' }}
      {{- ' -p synchronous_commit=on' if patroni_synchronous_commit in ['local', 'off', false] else '' }}`, and wait until the
      cluster has a synchronous standby. Every commit then waits for that standby. Alternatively, raise `max_data_loss`

  fsync-off:
    about: PostgreSQL runs with `fsync` or `full_page_writes` off.
    kind: data
    for_each: "['fsync', 'full_page_writes']"
    when: shared_settings[item] == 'off'
    evidence: "{{ item }} is off"
    consequence: a power loss can corrupt the node's data, and Patroni would start the node again with that data
    fix: >-
      run `patronictl edit-config -p fsync=on -p full_page_writes=on`, and remove local overrides. No restart is needed. Once the
      settings are in effect, run `sync` on each host, because earlier writes can still be in its cache. Commits become slower
    refuses: [reboot]

  failover-paused:
    about: The cluster is in maintenance mode, in which Patroni neither promotes a replica nor starts PostgreSQL.
    kind: return
    when: state.no_failover
    critical: true
    evidence: the cluster is paused
    consequence: after a crash of the primary, the cluster accepts no writes until someone intervenes
    fix: >-
      check that the maintenance has ended, and that the leader in `patronictl list` is the only primary. Then run
      `patronictl resume`. Patroni then starts every stopped PostgreSQL, and demotes a primary that does not hold the leader lock
    refuses: [node-loss]

  no-failover-candidate:
    about: No replica can be promoted, because of its tags, its lag, its watchdog or the synchronous mode.
    kind: placement
    applies: cluster_size > 1
    for_each: nodes if nodes | length == cluster_size and nodes | map(attribute='obstacle') is all else []
    item: item.node
    when: item.obstacle != 'is the leader'
    nodes: items | map(attribute='node')
    critical: true
    evidence: "{{ item.node }} {{ item.obstacle }}"
    consequence: if the primary's host fails, the cluster accepts no writes until that host returns
    causes:
      tag:
        when: item.obstacle is search('tagged')
        fix: >-
          choose a replica that is not delayed on purpose and can carry the primary's load. Remove its tag `nofailover` or raise its
          `failover_priority`, and reload its Patroni
      watchdog:
        when: item.obstacle is search('watchdog')
        fix: load a watchdog module on {{ item.node }}, and give the device to Patroni's user
      lag:
        when: item.obstacle is search('behind')
        fix: >-
          find out from PostgreSQL's log why {{ item.node }} is behind, and let it catch up. A higher `maximum_lag_on_failover` would let
          a failover lose more writes
      not-synchronous:
        when: item.obstacle is search('synchronous')
        fix: check that a replica streams directly from the primary. Remove its tag `nosync` if it has one, and reload its Patroni
    fix: find the cause in the logs of Patroni and PostgreSQL on the replica that is down, and start it
    refuses: [failover]
    transient: true
    follows_from: [cluster-split]

  no-spare-synchronous-standby:
    about: "`synchronous_standby_names` is set outside Patroni's synchronous mode, and commits need every standby that it lists."
    kind: placement
    applies: fixed_standbys
    when: fixed_standbys.required > 0 and fixed_standbys.connected <= fixed_standbys.required
    critical: true
    evidence: >-
      synchronous_standby_names is {{ fixed_standbys.names }}: a commit waits for {{ fixed_standbys.required }} of
      {{ fixed_standbys.connected }} connected standbys
    consequence: if such a standby fails, every commit hangs until it returns, because Patroni does not replace it
    fix: >-
      run `patronictl edit-config -s synchronous_mode=true -s
      synchronous_node_count={{ fixed_standbys.required }}`, and then remove `synchronous_standby_names` from Patroni's
      configuration and from postgresql.auto.conf. While no standby is available, commits are then not replicated, unless
      `synchronous_mode_strict` is set
    refuses: [node-loss]
    transient: true

  replica-not-streaming:
    about: A replica is not receiving or not replaying the primary's WAL. That is critical if no replica receives it.
    kind: data
    # A delayed replica is a witness while it has WAL to replay, and reconnects only afterwards.
    when: receiver not in ['primary', 'streaming'] and not (state.witness and receiver == 'not connected') and not follows_archive
    critical: nodes | selectattr('receiver', 'eq', 'not connected') | list | length == cluster_size - 1 and not restores_wal
    evidence: its WAL receiver is {{ receiver }}
    consequence: the replica falls behind. Its promotion would lose writes or take long, and Patroni refuses it above `maximum_lag_on_failover`
    causes:
      paused:
        when: receiver is match('paused')
        fix: unless the replay was paused on purpose, run `SELECT pg_wal_replay_resume()` on the replica
    fix: >-
      find the cause in PostgreSQL's log on the replica. `patronictl reinit` is the last resort, because it deletes the replica's
      data. First verify that the primary accepts writes and has all the data, and keep a copy of the replica's data directory.
      Reinitialize one replica at a time, and wait until it streams. To do so, {{ Replicas.rebuild_procedure('patroni') }}
    refuses: [failover]
    transient: true

  delayed-replica-stranded:
    about: >-
      A delayed replica is still replaying its WAL, but the primary has removed the WAL that follows or has invalidated the replica's
      slot, and no `restore_command` is set.
    kind: data
    applies: state.witness and receiver == 'not connected' and not restores_wal
    when: removed_wal.after or Patroni.has_lost_slot(member_name, nodes | selectattr('leader') | map(attribute='slots'))
    evidence: >-
      {% if removed_wal.after %}its WAL ends in {{ removed_wal.after }}, and the primary has removed the next segment
      {%- else %}its slot on the primary no longer retains WAL{% endif %}
    consequence: the replica stops at the end of the WAL that it has received, and cannot catch up
    fix: >-
      raise `max_slot_wal_keep_size` above the WAL that the primary writes during the delay, or set a `restore_command`. Then
      reinitialize the replica, unless you still need its older data. To do so, {{ Replicas.rebuild_procedure('patroni') }}
    transient: true
    after_drill: true

  no-watchdog:
    about: Patroni has no watchdog device, so nothing stops a primary whose Patroni has died or hangs.
    kind: setting
    applies: supervisor not in ['container', 'pod'] and cluster_size > 1 and not on_one_host    # a reset would end all nodes
    when: not (watchdog_device and watchdog_device.writable)
    evidence: >-
      {{ 'watchdog.mode is off' if not watchdog_device
      else watchdog_device.path ~ (' is not writable for ' ~ user if watchdog_device.exists else ' does not exist') }}
    consequence: if only Patroni hangs, PostgreSQL keeps accepting writes after a replica is promoted, and those writes are lost
    causes:
      permissions:
        when: watchdog_device and watchdog_device.exists
        fix: >-
          give {{ watchdog_device.path }} to {{ user }}, also in a udev rule, and restart Patroni. From then on, the primary's host is
          reset with all its services if Patroni hangs or is killed
    fix: >-
      load a watchdog module such as softdog, give the device to Patroni's user, set `watchdog.mode` to `automatic`, and restart
      Patroni. From then on, the primary's host is reset with all its services if Patroni hangs or is killed
    fix_restarts: true

  ttl-too-short:
    about: "`loop_wait` + 2 * `retry_timeout` is more than `ttl`."
    kind: setting
    when: patroni_loop_wait | int + 2 * patroni_retry_timeout | int > patroni_ttl | int
    evidence: ttl is {{ patroni_ttl }}, loop_wait is {{ patroni_loop_wait }} and retry_timeout is {{ patroni_retry_timeout }}
    consequence: >-
      the leader lock can expire before a partitioned primary demotes itself, so two nodes accept writes. Recent versions of Patroni
      lower the other two values instead
    fix: &longer_ttl >-
      run `patronictl edit-config -s ttl={{ patroni_loop_wait | int + 3 * patroni_retry_timeout | int }}`. No restart is needed. A
      failover then takes about that many seconds

  late-demotion:
    about: Patroni 4 or later uses etcd without a watchdog, and `loop_wait` + 3 * `retry_timeout` is more than `ttl`. Patroni's defaults are exempt.
    kind: setting
    applies: running and version is not match('[1-3][.]') and cluster_size > 1 and dcs_kind in ['etcd', 'etcd3']
    when: has_tight_ttl and not (watchdog_device and watchdog_device.writable)
    evidence: ttl is {{ patroni_ttl }}, loop_wait is {{ patroni_loop_wait }} and retry_timeout is {{ patroni_retry_timeout }}
    consequence: >-
      a partitioned primary can wait for two failed requests to etcd before it demotes itself. A replica can be promoted first, and
      the writes that the former primary still acknowledges are lost
    fix: *longer_ttl

  single-dcs-endpoint:
    about: Patroni's configuration names only one member of etcd or ZooKeeper, on another host.
    kind: placement
    applies: dcs_endpoints and not on_one_host
    when: dcs_endpoints | length == 1 and dcs_endpoints[0] | regex_replace(':\d+$', '') not in [address, 'localhost', '127.0.0.1', '[::1]']
    evidence: "{{ dcs_kind }} has the single endpoint {{ dcs_endpoints[0] }}"
    consequence: >-
      while that endpoint is down, Patroni cannot start. With ZooKeeper or `use_proxies`, a running primary is also demoted
    fix: >-
      accept the finding if the endpoint is a redundant load balancer. Otherwise check that the node reaches all members of the same
      DCS, replace the endpoint with their list in `{{ dcs_kind }}.hosts`, and restart Patroni
    fix_restarts: true

  dcs-not-audited:
    about: The inventory does not include the DCS, so its quorum, certificates and restart are not audited.
    kind: placement
    when: not coordinators and dcs_kind in ['etcd', 'etcd3', 'zookeeper']
    evidence: Patroni uses {{ dcs_kind }} at {{ dcs_endpoints | join(', ') or 'addresses from DNS' }}, which the inventory does not include
    consequence: a weakness of the DCS would go unnoticed, and the primary is demoted when the DCS loses its quorum
    fix: add the DCS's hosts to the inventory as the group `store`. `raftfleet init` does that if it can log in to them

  archive-command-unusable:
    about: A program or directory of `archive_command` is missing on a node, or PostgreSQL's user cannot use it.
    kind: role
    triggered_by: promotion
    triggered_action: make `archive_command` work on the new primary now, or switch back with `patronictl switchover`
    for_each: unusable | selectattr(0, 'equalto', 'archive_command') | map('last')
    evidence: "archive_command: {{ item }}"
    consequence: >-
      archiving fails while this node is the primary. Point-in-time recovery ends there, and WAL accumulates until the disk is full
    causes:
      unit:
        when: item is match('the node cannot')
        fix: >-
          add the directory to `ReadWritePaths=` in a drop-in of the node's unit, or remove the setting that restricts it, and run
          `systemctl daemon-reload`. Then restart the node
        fix_restarts: true
      empty:
        when: item is match('it is empty')
        fix: set `archive_command` with `patronictl edit-config`, and remove local overrides
      permissions:
        when: item is search('is not (writable|executable)$')
        fix: correct the owner or the mode for PostgreSQL's user. For a directory, first check that the archive is mounted there
      directory:
        when: item is match('the directory')
        fix: >-
          mount the same archive on every node. Do not create a local directory in place of a missing mount, because a failover would then
          split the archive between hosts
    fix: install the program on every node

  archiving-fails:
    about: WAL files are waiting to be archived, and the archiver is failing.
    kind: role
    when: archiver_problem
    evidence: "WAL archiving fails: {{ archiver_problem }}"
    consequence: point-in-time recovery ends at the last archived file, and WAL accumulates until the disk is full
    fix: >-
      find the error of `archive_command` in PostgreSQL's log on this node. Do not delete files in pg_wal or replace the command
      with `true`, because that leaves a gap in the archive
    after_drill: true

  primary-does-not-archive:
    about: A replica is configured to archive WAL, but the primary is not.
    kind: role
    when: leader and not archives and nodes | selectattr('archives') | list
    evidence: >-
      the primary does not archive WAL, unlike {{ nodes | selectattr('archives') | map(attribute='node') | join(', ') }}:
      its archive_mode is off, or its archive_command does nothing
    consequence: point-in-time recovery ends at this node's promotion
    fix: >-
      check that the replicas' `archive_command` works on this node, because WAL fills the disk if it fails. Set it and
      `archive_mode` with `patronictl edit-config`, and remove local overrides. The next audit reports a change of `archive_mode` as
      pending. Once archiving works, take a new base backup, because the archive has a gap
    after_drill: true

  script-unusable:
    about: >-
      The program of a callback, `pre_promote`, `before_stop`, `restore_command` or a method in `create_replica_methods` is missing or not
      executable. That is critical if `pre_promote` would fail on every failover candidate.
    kind: role
    for_each: unusable | rejectattr(0, 'in', ['archive_command', 'use_pg_rewind'])
    item: item[0]
    critical: Patroni.no_promotion(nodes | selectattr('promotable') | map(attribute='unusable'))
    evidence: "{{ item[0] }}: {{ item[1] }}"
    consequence: >-
      the script fails when the node changes its role. A failed `pre_promote` cancels the promotion, and a failed callback
      can leave a virtual address or a proxy on the old primary
    causes:
      unit:
        when: item[1] is match('the node cannot')
        fix: move the program to a directory that the node's unit does not restrict, configure the new path, and reload Patroni
      mode:
        when: item[1] is search('not executable$')
        fix: make the program executable for Patroni's user
    fix: install the program on every node, and make it executable for Patroni's user
    refuses:
      failover: items | selectattr(0, 'match', 'pre_promote|on_(start|stop|restart|role_change)') | list

  missing-library:
    about: >-
      A node does not have the library of an installed extension, or the output plugin of a logical slot. That is critical on a failover
      candidate if the primary has the library.
    kind: role
    out_of_scope:
      when: needed_libraries is none
      reason: the audit does not search a custom `dynamic_library_path`
    for_each: needed_libraries
    item: item.path | basename
    when: not item.readable
    critical: promotable and nodes | selectattr('leader') | rejectattr('node', 'in', affected) | list
    evidence: "{{ item.path }} {{ 'is not readable' if item.exists else 'does not exist' }}"
    consequence: queries and logical replication that use the library fail while this node is the primary
    causes:
      permissions:
        when: item.exists
        fix: make {{ item.path }} readable for PostgreSQL's user
    fix: >-
      install the version of the extension's package that the other nodes have. Check that the package manager does not also upgrade
      PostgreSQL
    refuses: [failover]

  cannot-rewind:
    about: A former primary could not discard the WAL that no replica received.
    kind: role
    applies: cluster_size > 1
    when: rewind_problem
    evidence: "{{ rewind_problem }}"
    consequence: after a crash and a failover, the former primary does not rejoin until someone runs `patronictl reinit`
    causes:
      program:
        when: rewind_problem is search('(not exist|not executable|not installed)$|^the node cannot')
        fix: install pg_rewind of the server's version in `bin_dir`, and make it executable for Patroni's user
    fix: >-
      run `patronictl edit-config -s postgresql.use_pg_rewind=true -p full_page_writes=on`.
      {% if 'wal_log_hints' in rewind_problem %}Also turn `wal_log_hints` on, which needs a restart. {% endif %}A former primary
      then discards the writes that no replica received. Accept the finding instead if you want to recover such writes by hand
    fix_restarts: "'wal_log_hints' in rewind_problem"
    refuses: [leader-crash]

  rewind-would-fail:
    about: >-
      A data directory has a socket, a FIFO, a symbolic link, or an unreadable or read-only entry at which pg_rewind would stop. Only the
      nodes that can become primary are compared.
    kind: role
    applies: nodes | selectattr('data_files') | list | length > 1
    for_each: Patroni.rewind_obstacles(nodes, 'data_files')
    nodes: items | map(attribute='nodes') | flatten
    evidence: "{{ item.text }}"
    consequence: >-
      after a crash and a failover, pg_rewind stops and can leave the former primary's data unusable. That node does not rejoin until
      someone runs `patronictl reinit`
    causes:
      server-socket:
        when: item.name is search('/[.]s[.]PGSQL[.]\d+$')
        fix: >-
          choose a directory outside the data directory that PostgreSQL's user can write to on every node, also after a reboot, such as
          /var/run/postgresql. Set it with `patronictl edit-config -p unix_socket_directories=/var/run/postgresql`, and in each node's file
          that has that parameter. Then restart the nodes. Local clients have to use the new directory
        fix_restarts: true
      lost-and-found:
        when: item.name is search('/lost[+]found$')
        fix: check that {{ item.name }} is empty, and give it to PostgreSQL's user with `chown`. pg_rewind can then list it
      link:
        when: item.kind == 'link'
        fix: >-
          set the parameter that uses {{ item.name }}, such as `log_directory` or `ssl_cert_file`, to the path that the link leads to.
          Remove the link once that is in effect
      special:
        when: item.kind in ['socket', 'fifo']
        fix: make the program that has created {{ item.name }} use another directory, and remove it
    fix: >-
      give these entries to PostgreSQL's user with permission to read and write them, and to nobody else if they hold a key. pg_rewind
      then replaces them with the new primary's copies, so move a file that has to differ between the nodes out of the data directory, and
      correct the setting that names it
    refuses: [leader-crash]

  client-locked-out:
    extends: true
    causes:
      account:
        when: item.cause == 'account'
        fix: >-
          if the client still needs its role, run `ALTER ROLE` with `LOGIN` or a later `VALID UNTIL` on the primary. Otherwise, give the
          client other credentials and make it reconnect
    fix: &same_entries >-
      compare `pg_hba_file_rules` on the primary and on this node. If the client is supposed to have access, add its entry to this node's
      existing entries, before any `reject` that matches it. The entries are in `postgresql.pg_hba` of the node's configuration file,
      or else in that of `patronictl edit-config`, or else in pg_hba.conf itself. Then run `patronictl reload`. An entry with
      `hostssl` also needs `ssl = on`

  pg-hba-differs:
    about: >-
      The primary's pg_hba.conf admits a remote login of an existing role that a candidate for promotion would refuse, although no such
      client was seen. It can connect rarely.
    kind: role
    for_each: narrower_access
    evidence: "{{ item.text }}"
    consequence: if this node becomes the primary, the clients that rely on this entry of pg_hba.conf are locked out
    fix: *same_entries
    triggered_by: promotion
    triggered_action: check that the entry's clients can connect, and add it on the new primary
    follows_from: [client-locked-out]

  peer-login-fails:
    about: >-
      A node cannot log in to another member with its credentials for replication or for pg_rewind. The audit tries these logins, so it
      also covers pg_hba.conf, `listen` and firewalls. That is critical if no replica could replicate after a restart.
    kind: role
    for_each: refused_logins
    item: item[0] ~ ' on ' ~ item[1]
    critical: Patroni.no_replication(nodes | rejectattr('leader') | map(attribute='refused_logins'), cluster_size)
    evidence: "the {{ item[0] }} login to {{ item[1] }} fails: {{ item[2] }}"
    consequence: if that member becomes the primary, this node cannot replicate from it or cannot rejoin after a crash
    causes:
      rewind-grants:
        when: item[2] is search('file functions that pg_rewind uses')
        fix: >-
          on the primary, connect as a superuser to the database that Patroni uses, by default `postgres`, and run
          `GRANT EXECUTE ON FUNCTION pg_ls_dir(text, boolean, boolean), pg_stat_file(text, boolean), pg_read_binary_file(text),
          pg_read_binary_file(text, bigint, bigint, boolean) TO "{{ item[2] | regex_replace('^the role | is not allowed .*', '') }}"`.
          The role can then read every file in the data directory
      no-password:
        when: item[2] is search('has no password')
        fix: >-
          on the primary, give the role a password with `\password "{{ item[2] | regex_replace('^the role | has no password.*', '') }}"` in
          psql. Set the same password for that role in `postgresql.authentication` on every member, and reload Patroni.
          {% if item[0] == 'rewind' %}If a superuser has to stay without a password, create a separate role for
          `postgresql.authentication.rewind` instead{% endif %}
      pg-hba:
        when: item[2] is search('pg_hba')
        fix: add an entry for this role and address to the existing `pg_hba` of every member, and reload Patroni
      password:
        when: item[2] is search('password')
        fix: >-
          check that the role exists and has not expired. Correct `postgresql.authentication` on this node, and reload Patroni. Do not
          change the role's password, because the other members use it
      role:
        when: item[2] is search('permitted to log in|permission denied|must be superuser')
        fix: on the primary, give the role the attribute or the privilege that the error names
      network:
        when: item[2] is search('Connection refused|timeout|No route')
        fix: check `postgresql.listen` and `postgresql.connect_address` of {{ item[1] }}, and the firewalls on the way to it
    fix: >-
      correct the cause that the error names, such as a TLS setting in `postgresql.authentication`, and reload Patroni. Do not change the
      role's password, because the other members use it
    refuses:
      failover: &cannot_replicate items | selectattr(0, 'equalto', 'replication') | list
      restart: *cannot_replicate
      partition: *cannot_replicate
      leader-crash: true
    transient: true

  configuration-not-reloadable:
    about: postgresql.conf or pg_hba.conf has an error that Patroni will overwrite when it next writes the file.
    kind: restart
    for_each: overwritten_errors
    evidence: "{{ item }}"
    consequence: PostgreSQL ignores the file on a reload, and the next restart discards the manual changes in it
    fix: >-
      remove the line, and make such changes in Patroni's configuration. Review the file's other manual changes first, because the
      next reload then applies them

  postgresql-unit-enabled:
    about: The distribution's own unit would start PostgreSQL at boot, with the data directory or the port of Patroni's instance.
    kind: return
    for_each: competing_units
    item: item[0]
    evidence: "{{ item[0] }} starts at boot with the same {{ item[1] }}"
    consequence: >-
      after a reboot, a former primary can accept writes outside Patroni's control, or Patroni's PostgreSQL cannot open its port
    fix: >-
      disable the unit, but do not stop it or use `--now`, because that can stop Patroni's PostgreSQL. On Debian, also write
      `manual` to the cluster's start.conf
    refuses: [reboot]

  wal-not-retained:
    about: "`use_slots` is off and there is no `restore_command`, so only `wal_keep_size` retains WAL for a replica that is down."
    kind: headroom
    applies: cluster_size > 1
    when: not retains_wal
    evidence: use_slots is off, and recovery_conf has no restore_command
    consequence: a replica that misses more WAL than `wal_keep_size` cannot catch up until someone runs `patronictl reinit`
    fix: >-
      first list every existing replication slot under `ignore_slots` in the dynamic configuration, because Patroni drops unknown
      slots. Then run `patronictl edit-config -s postgresql.use_slots=true`. The primary's disk then has to hold all WAL that a
      lagging replica needs. Alternatively, set `postgresql.recovery_conf.restore_command`

  inactive-slot:
    about: A replication slot without a consumer retains more WAL than `max_wal_size`.
    kind: headroom
    for_each: slots
    when: not item.active and item.retained > item.max_wal_size
    evidence: the inactive slot {{ item.name }} retains {{ item.retained | human_readable }} of WAL
    consequence: WAL accumulates until the disk is full, unless `max_slot_wal_keep_size` invalidates the slot first
    fix: >-
      start the slot's consumer, and wait until it has caught up. Drop the slot only if its owner confirms that the consumer is
      retired or will copy all data again. Set `max_slot_wal_keep_size` only afterwards, because the next checkpoint invalidates
      every slot that retains more

  # --- the fixes of general rules --------------------------------------------------------------------------------------
  pending-changes:
    extends: true
    fix: >-
      {% if items | intersect(['scope', 'postgresql.data_dir']) %}restore the running `scope` and `postgresql.data_dir` in the
      configuration, and do not restart before that. The node would leave the cluster or start without its data{% else %}make the
      configuration match the running process, or restart the node to apply the change. A new port also has to be in
      `postgresql.connect_address` and in the clients' settings. After lowering a limit such as `max_connections`, restart any node
      that still shows a pending restart again{% endif %}
    fix_restarts: not items | intersect(['scope', 'postgresql.data_dir'])
    critical: loses_quorum and items | intersect(['scope', 'postgresql.data_dir'])
    refuses:
      restart: &changes_identity items | intersect(['scope', 'postgresql.data_dir'])
    out_after_restart: *changes_identity

  settings-differ:
    extends: true
    fix: >-
      choose a value that suits every host, set it with `patronictl edit-config`, and remove local overrides. If the change needs a
      restart, the next audit reports it as pending
    fix_restarts: false

  disk-space:
    extends: true
    fix: >-
      enlarge the file system, or delete old logs. Never delete files in pg_wal. If it is large, look for an inactive replication
      slot or a failing `archive_command`

  cluster-split:
    extends: true
    fix: >-
      {{ Replicas.split_precautions() }} stop Patroni, replicas first, and rename its data directory. Give it the `scope`, the `namespace`
      and the DCS section of the chosen part, and start it. If the DCS itself is split, repair that first
