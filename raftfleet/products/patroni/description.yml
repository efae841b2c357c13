# PostgreSQL managed by Patroni. Each host runs both, and the leader lock is kept in a DCS such as etcd or Consul.
about: PostgreSQL under Patroni
driver: postgresql
secret_variables: [patroni_api_password, patroni_password, postgresql_password]

variables:
  # The port of Patroni's REST API.
  patroni_port: 8008
  # The port of PostgreSQL.
  patroni_postgresql_port: 5432
  # The client port of the DCS.
  patroni_store_port: 2379
  # The port for traffic between the members of the DCS.
  patroni_store_peer_port: 2380
  # The number of members of Patroni's built-in Raft DCS, including `patroni_raft_controller`. It is 0 with any other DCS.
  patroni_raft_members: 0
  # The system user that runs psql. It logs in through the local socket, as the role with the same name. In a container, the default is the user that runs Patroni.
  patroni_user: postgres
  # The role that logs in if the local socket refuses `patroni_user`. It is read from `postgresql.authentication.superuser`.
  patroni_sql_user: postgres
  # The password of `patroni_sql_user`. It is read from the same place.
  patroni_password: ""
  # The address or socket directory on the node's host for that login. By default it is the one that Patroni itself uses.
  patroni_sql_host: localhost
  # The system user that runs Patroni. Besides `postgres`, it is the only `patroni_user` that is given `patroni_password`.
  patroni_process_user: postgres
  # The database for the drills' table.
  patroni_database: postgres
  # The value of `ttl` in the dynamic configuration (`patronictl show-config`), in seconds.
  patroni_ttl: 30
  # The value of `loop_wait`, in seconds.
  patroni_loop_wait: 10
  # The value of `retry_timeout`, in seconds.
  patroni_retry_timeout: 10
  # The replication mode: `asynchronous`, `synchronous` (`synchronous_mode`) or `strict` (also `synchronous_mode_strict`).
  patroni_mode: asynchronous
  # PostgreSQL's `synchronous_commit`. With `local` or `off`, a commit does not wait for a replica in any replication mode.
  patroni_synchronous_commit: "on"
  # PostgreSQL's `wal_writer_delay`, in milliseconds. With `synchronous_commit: off`, a commit reaches the disk within three times that.
  patroni_wal_writer_delay: 200
  # With failsafe_mode, the primary stays writable during a DCS outage as long as it reaches all other members.
  patroni_failsafe_mode: false
  # The data directory. If it is empty, it is read from PostgreSQL.
  patroni_data_dir: ""
  # The locations of `pg_wal` and of tablespaces, if they are on other file systems. They are read from the server.
  patroni_other_data_dirs: []
  # PostgreSQL's `unix_socket_directories`, or empty for the default of psql.
  patroni_socket_dir: ""
  # The name or path of the psql binary.
  patroni_psql: psql
  # The user in `restapi.authentication`. Only a switchover needs it.
  patroni_api_user: ""
  # That user's password.
  patroni_api_password: ""
  # Patroni's log: `output` for the output of the process, or its file in `log.dir`.
  patroni_logs: output
  # PostgreSQL's log: `output` for the output of the process, or its files if `logging_collector` is on.
  patroni_postgresql_logs: output
  # The lag in bytes above which a replica is not promoted.
  patroni_maximum_lag_on_failover: 1048576

ports: {api: "{{ patroni_port }}"}
beside:
  postgresql: "{{ patroni_postgresql_port }}"
  # If the DCS runs on the same hosts, a partition also separates the node from the DCS.
  store: "{{ patroni_store_port }}"
  store_peers: "{{ patroni_store_peer_port }}"
programs: [patroni]
processes: [patroni, postgres]     # PostgreSQL keeps running if Patroni dies
data: "{{ [patroni_data_dir] + patroni_other_data_dirs }}"
# Unless `watchdog.mode` is off, the leader opens the device if it is permitted to.
watchdog: >-
  config.watchdog.device | default('/dev/watchdog')
  if config.watchdog.mode | default('automatic') | string | lower in ['auto', 'automatic', 'require', 'required'] else none

# Patroni takes a file or a directory, and environment variables override both. While PostgreSQL runs, postmaster.pid
# has its data directory in line 2, its port in line 4 and its socket directory in line 5.
discovery:
  format: yaml
  values:
    path: arguments | last if arguments | last is not search('(^|/)patroni([.]py)?$') else none
    data_dir: environment.PATRONI_POSTGRESQL_DATA_DIR | default(config.postgresql.data_dir)
    postmaster: files[data_dir ~ '/postmaster.pid'].splitlines()
    socket_dir: postmaster[4] if postmaster is defined else config.postgresql.parameters.unix_socket_directories.split(',')[0]
    full_data_dir: postmaster[1] if postmaster is defined else [folder, data_dir] | path_join
    socket: socket_dir if socket_dir is match('/') else full_data_dir ~ '/' ~ socket_dir if socket_dir and full_data_dir is match('/') else none
    superuser: config.postgresql.authentication.superuser | default(config.postgresql.superuser)
    sql_hosts: >-
      environment.PATRONI_POSTGRESQL_LISTEN | default(config.postgresql.listen) | regex_replace(':\d+$|[][ ]', '') | split(',')
    sql_host: "'localhost' if sql_hosts | intersect(['*', '0.0.0.0', '::', '127.0.0.1', 'localhost']) else sql_hosts[0]"
    listen: environment.PATRONI_RESTAPI_LISTEN | default(config.restapi.listen)
    host: listen.rpartition(':')[0].strip('[]')
    certificate: environment.PATRONI_RESTAPI_CERTFILE | default(config.restapi.certfile)
    mutual: environment.PATRONI_RESTAPI_VERIFY_CLIENT | default(config.restapi.verify_client) == 'required'
    etcd: config.etcd3 | default(config.etcd)
    etcd_hosts: environment.PATRONI_ETCD3_HOSTS | default(environment.PATRONI_ETCD_HOSTS) | default(etcd.hosts)
    consul: environment.PATRONI_CONSUL_HOST | default(environment.PATRONI_CONSUL_URL) | default(config.consul.host) | default(config.consul.url)
    zookeeper: environment.PATRONI_ZOOKEEPER_HOSTS | default(config.zookeeper.hosts)
    other_store: "consul ~ ' :8500' if consul is defined else ':8500' if config.consul is defined else zookeeper ~ ' :2181'"
    raft_self: environment.PATRONI_RAFT_SELF_ADDR | default(config.raft.self_addr)
    raft_partners: environment.PATRONI_RAFT_PARTNER_ADDRS | default(config.raft.partner_addrs) | default('')
    store: raft_self | default(etcd_hosts) | default(etcd.host) | default(etcd.url) | default(other_store)
  files: >-
    ([] if path is undefined else [path] if path is search('[.]ya?ml$') else [path ~ '/*.y*ml'])
    + ([data_dir ~ '/postmaster.pid'] if data_dir is defined else [])
  patroni_port: listen.rpartition(':')[2] | int
  api_address: none if host in ['', '*', '0.0.0.0', '::', 'localhost', '127.0.0.1'] else host
  patroni_postgresql_port: >-
    postmaster[3] | int if postmaster is defined
    else environment.PATRONI_POSTGRESQL_LISTEN | default(config.postgresql.listen) | regex_search('(?<=:)\d+$') | int or none
  patroni_socket_dir: socket if socket is defined else sql_host if socket_dir == '' and postmaster[5] else none
  patroni_sql_user: environment.PATRONI_SUPERUSER_USERNAME | default(superuser.username)
  patroni_password: environment.PATRONI_SUPERUSER_PASSWORD | default(superuser.password) | string
  patroni_sql_host: >-
    socket if config.postgresql.use_unix_socket | default(false) and socket is defined else sql_host if sql_host != 'localhost' else none
  patroni_process_user: process_user if process_user not in ['', 'postgres'] else none
  # A container's user is known only by its ID. The name `postgres` is kept where it fits, because sudoers lines contain it.
  patroni_user: process_user if process_user is match('[1-9]\d*$') and environment.HOME is not search('postgres|pgsql') else none
  patroni_psql: config.postgresql.bin_dir ~ '/psql' if config.postgresql.bin_dir is match('/') else none
  patroni_raft_members: (raft_self ~ ' ' ~ raft_partners) | regex_findall('[\w.:-]+]?:\d+') | unique | list | length or none
  patroni_store_port: (store | string | regex_findall(':(\d+)(?![\d:\]])'))[0] | int
  patroni_store_peer_port: 8300 if consul is defined or config.consul is defined else 2888 if zookeeper is defined else none
  patroni_logs: "[folder, environment.PATRONI_LOG_DIR | default(config.log.dir) ~ '/patroni.log'] | path_join"
  tls:
    ports: "['api'] if certificate else []"
    ca: config.ctl.cacert | default(environment.PATRONI_RESTAPI_CAFILE) | default(config.restapi.cafile)
    certificate: certificate
    client_certificate: config.ctl.certfile | default(certificate) if mutual else none
    client_key: >-
      config.ctl.keyfile if config.ctl.certfile is defined
      else environment.PATRONI_RESTAPI_KEYFILE | default(config.restapi.keyfile)

ways:
  api: {http: api}
  sql: &psql
    program: ["{{ patroni_psql }}", -wXAt, "--host={{ patroni_socket_dir }}", -p, "{{ patroni_postgresql_port }}", -d, "{{ patroni_database }}"]
    user: "{{ patroni_user }}"
    mark: \echo {{ mark }}
    quotes: sql
    # pg_hba.conf does not need a `local` line, but it always admits the login that Patroni itself uses.
    fallback:
      when: &is_trusted patroni_user in ['postgres', patroni_process_user]
      arguments: ["--host={{ patroni_sql_host }}", "--username={{ patroni_sql_user }}"]
      environment: {PGPASSWORD: "{{ patroni_password }}"}
    # The owner of a database or schema can define functions and operators, which must not run with this role's privileges.
    # The same applies to the triggers and constraints of a table that has the name of the drills' table. So each statement on
    # that table follows `:check_table` in one transaction, whose lock keeps the table from being replaced.
    # The login also makes psql print each error's SQLSTATE, because the server translates the message and its severity.
    login: {file: scripts/login.psql}
    read_only: SET default_transaction_read_only = on;
    denied:
      belongs to another role: >-
        its code would run as the role {{ patroni_user }}. Rename or drop the table, or set patroni_database to another database
      'psql: .*(no pg_hba.conf entry|pg_hba.conf rejects)':
        cause: policy
        hint: &socket_login >-
          PostgreSQL must admit the system user {{ patroni_user }} to the database {{ patroni_database }} through the local socket
          {%- if patroni_user in ['postgres', patroni_process_user] %}, or the role {{ patroni_sql_user }} at {{ patroni_sql_host }}. Set
          patroni_sql_user, patroni_password and patroni_sql_host to a superuser's login on the node's host, or set{% else %}. Set{% endif %}
          patroni_user to another system user
      # psql prints no SQLSTATE for a failed connection. In translations too, a refused login quotes a role or a database, whereas the
      # messages of a server that is starting, stopping or full quote nothing.
      'psql: (error: )?(connection to server .* failed: )?(?!error: )[^\s:]+: [^:]*["«»„“”]|authentication failed|no password supplied|no pg_hba.conf entry|(role|local user with ID) .* does not exist':
        cause: login
        hint: *socket_login
      'permission denied|:  42501: ': the role {{ patroni_user }} needs permission to create a table in the database {{ patroni_database }}
  counter:                         # a separate session, which keeps its count in psql's variables
    <<: *psql
    login: SET search_path = pg_catalog, pg_temp; SELECT txid_current_snapshot() AS seen, 0 AS commits \gset

  shell:
    program: [sh]
    runs: ["{{ patroni_psql }}"]
    user: "{{ patroni_user }}"
    mark: echo {{ mark }}
    fallback:
      when: *is_trusted
      environment: {sql_host: "{{ patroni_sql_host }}", PGUSER: "{{ patroni_sql_user }}", PGPASSWORD: "{{ patroni_password }}"}

member_list:
  ask: {api: /cluster}
  value: dict(json.members | map(attribute='name') | zip(json.members | map(attribute='api_url', default='')))

# The version covers both components, as in "4.1.5 with PostgreSQL 15.20". PostgreSQL reports 15.20 as 150020.
version:
  ask: {api: /patroni}
  value: json.patroni.version ~ ' with PostgreSQL ' ~ json.server_version // 10000 ~ '.' ~ json.server_version % 10000

cluster_id:
  ask: {api: /patroni}
  value: json.patroni.scope ~ ' ' ~ json.database_system_identifier

# Variables that the inventory does not set are read from the cluster.
settings:
  required: [patroni_mode, patroni_synchronous_commit, patroni_ttl, patroni_failsafe_mode]
  ask: {api: /config}
  also:
    folder: {sql: SHOW data_directory;}
    commit: {sql: SHOW synchronous_commit;}
    delay: {sql: "SELECT setting FROM pg_settings WHERE name = 'wal_writer_delay';"}
    links:                         # SQL cannot resolve the link pg_wal, so psql runs a shell command
      sql: {file: scripts/linked_directories.psql}
    logs:
      sql: {file: scripts/log_files.sql}
  patroni_data_dir: folder.answer if folder.answer is match('/') else none
  patroni_other_data_dirs: links.answer.splitlines() | select('match', '/') | list or none
  patroni_ttl: json.ttl | default(30) if status == 200 else none
  patroni_loop_wait: json.loop_wait
  patroni_retry_timeout: json.retry_timeout
  patroni_maximum_lag_on_failover: json.maximum_lag_on_failover
  patroni_failsafe_mode: json.failsafe_mode | default(false) | bool if status == 200 else none
  # With `csvlog` or `jsonlog` in `log_destination`, another ending replaces or follows that of `log_filename`.
  patroni_postgresql_logs: >-
    logs.answer if logs.answer is not match('/') else
    logs.answer[:-3] ~ '{log,csv,json}' if logs.answer.endswith('.log') else logs.answer ~ '{,.csv,.json}'
  # Patroni reads on, true, yes and 1 as true, in any letter case and also in quotes. Version 4 adds the mode `quorum`.
  patroni_mode: >-
    none if status != 200 else
    'asynchronous' if json.synchronous_mode | default(false) | string | lower not in ['on', 'true', 'yes', '1', 'quorum']
    else 'strict' if json.synchronous_mode_strict | default(false) | bool else 'synchronous'
  patroni_synchronous_commit: commit.answer if commit.answer in ['on', 'off', 'local', 'remote_write', 'remote_apply'] else none
  patroni_wal_writer_delay: delay.answer | int or none

status:
  ask: {api: /primary}             # every node returns its own state; only the lock holder returns 200
  leader: status == 200 and json.role in ['master', 'primary'] and json.state == 'running'
  term: json.timeline
  position: json.xlog.location | default(json.xlog.replayed_location)
  no_failover: "'paused, until `patronictl resume`' if json.pause | default(false) else none"
  cannot_lead: >-
    'tagged nofailover' if (json.tags | default({})).nofailover | default(false)
    else 'tagged failover_priority 0' if (json.tags | default({})).nofailover is undefined
    and (json.tags | default({})).failover_priority | default(1) | int <= 0
    else 'its watchdog does not work' if json.watchdog_failed | default(false) else none
  # In synchronous mode, only a replica that Patroni has confirmed as synchronous can be promoted. That takes about 7 s
  # after a failover: Patroni configures a synchronous standby in PostgreSQL, and records it in the DCS 2 s later. So
  # `sees` is empty until the leader has contacted the DCS again. After that it is none, because the leader does not
  # know about cascading replicas. The mode is read from Patroni's local copy of the configuration, which is available
  # without the DCS. The check is skipped if the user cannot read files (query_to_xml defers the privilege check until
  # the query runs).
  also:
    standby:                       # when PostgreSQL got a synchronous standby; on a replica, its negated `recovery_min_apply_delay`,
                                   # or 0 while it waits for WAL that it does not receive
      sql: {file: scripts/synchronous_standby_since.sql}
  sees: "[] if status == 200 and json.dcs_last_seen <= standby.answer | int else none"
  never_seen: (json.tags | default({})).nosync | default((json.tags | default({})).sync_priority | default(1) | int <= 0)
  delay: "[0, -(standby.answer | int)] | max if standby.answer is match('-?[0-9]+$') else none"

progress:
  helpers: {pg_rewind: rewind, pg_basebackup: state transfer}
  stores_log_ahead: true           # the WAL receiver keeps writing while the replay is paused

# A node stays leader as long as it can renew its lock in the DCS, whether or not it reaches the other nodes.
votes:
  chosen_by: store
  embedded: patroni_raft_members | int
  replicas: 1 if patroni_mode == 'strict' and patroni_synchronous_commit not in ['local', 'off', false] else 0
  max_lag: patroni_maximum_lag_on_failover
  failsafe: patroni_failsafe_mode | bool
  # `raftfleet init` finds the DCS in Patroni's configuration file and environment. The script prints SYSTEM
  # ADDRESS:PORT lines.
  store:
    ask:
      shell: {file: scripts/dcs_addresses.sh}
    etcd: answer | regex_findall('(?m)^etcd3? (\S+):') | unique
    consul: answer | regex_findall('(?m)^consul (\S+):') | unique
    zookeeper: answer | regex_findall('(?m)^zookeeper (\S+):') | unique

# SQLSTATE 25006 is read_only_sql_transaction, and 42P01 is undefined_table.
writes:
  prepare: {sql: "CREATE TABLE IF NOT EXISTS :table (key text PRIMARY KEY, value text);"}
  write:
    ask:
      sql: >-
        :check_table INSERT INTO :table VALUES ({{ key }}, {{ value }})
        ON CONFLICT (key) DO UPDATE SET value = excluded.value;
    acknowledged: answer == 'INSERT 0 1'    # an additional warning means that the write was not replicated
    refused: answer is search(':\s+25006:')
  read:
    ask: {sql: ":check_table SELECT value FROM :table WHERE key = {{ key }};"}
    value: answer
    missing: answer == '' or answer is match('[^:]+:\s+42P01:')
  read_many:
    ask: {sql: ":check_table SELECT json_object_agg(key, value) FROM :table WHERE key IN ({{ keys | join(', ') }});"}
    values: json
  create:
    ask: {sql: ":check_table INSERT INTO :table VALUES ({{ key }}, {{ value }}) ON CONFLICT DO NOTHING;"}
    acknowledged: answer == 'INSERT 0 1'
    refused: answer is search('INSERT 0 0$|:\s+25006:')
  swap:
    ask: {sql: ":check_table UPDATE :table SET value = {{ value }} WHERE key = {{ key }} AND value = {{ expected }};"}
    acknowledged: answer == 'UPDATE 1'
    refused: answer is search('UPDATE 0$|:\s+25006:')
  remove:
    ask: {sql: ":check_table DELETE FROM :table WHERE key = {{ key }};"}
    acknowledged: answer is match('DELETE [01]$|[^:]+:\s+42P01:')
    refused: answer is search(':\s+25006:')
  remove_many:
    ask: {sql: ":check_table DELETE FROM :table WHERE key IN ({{ keys | join(', ') }});"}
    acknowledged: answer is match('DELETE \d+$|[^:]+:\s+42P01:')
    refused: answer is search(':\s+25006:')
  harmless:
    sql: >-
      DO $$ BEGIN IF NOT has_schema_privilege((parse_ident(current_setting('raftfleet.drill_table')))[1], 'CREATE') THEN
      RAISE EXCEPTION 'permission denied to create a table'; END IF; END $$;
  clean_up:                        # keeps the table if another run still has keys in it
    ask:
      sql: {file: scripts/clean_up.psql}
    acknowledged: answer in ['DO', '']
    refused: answer is search(':\s+25006:')
  may_lose:
    why: >-                        # YAML reads an unquoted `off` in an inventory as false
      'replication is asynchronous' if patroni_mode == 'asynchronous'
      else 'synchronous_commit is ' ~ (patroni_synchronous_commit or 'off') ~ ', so a commit does not wait for a replica'
      if patroni_synchronous_commit in ['local', 'off', false] else ''
    seconds: "{{ patroni_ttl }}"   # a leader that cannot renew its lock has demoted itself by then
    remedy: >-
      'enable `synchronous_mode`, after checking that no failover candidate has the tag `nosync`'
      if patroni_mode == 'asynchronous' else 'set `synchronous_commit` to `on`'
  may_forget:
    why: "'synchronous_commit is off, so a commit does not wait for the disk' if patroni_synchronous_commit in ['off', false] else ''"
    seconds: 3 * patroni_wal_writer_delay / 1000

# Patroni shuts the primary down cleanly before it promotes a replica, so even asynchronous replication loses no write.
switchover:
  name: POST /switchover
  also:
    cluster: {api: /cluster}
    access:                        # Patroni checks the credentials first, and then rejects a request that names no leader
      api:
        path: /switchover
        body: {raftfleet: permission check}
        headers: &credentials {Authorization: "Basic {{ (patroni_api_user ~ ':' ~ patroni_api_password) | b64encode }}"}
  unavailable: >-
    'Patroni requires credentials for a switchover: set `patroni_api_user` and `patroni_api_password`' if access.status == 401
    else 'Patroni denies a switchover: check `restapi.allowlist` and `restapi.verify_client`' if access.status == 403 else none
  ask:
    api:
      path: /switchover
      headers: *credentials
      body:
        leader: "{{ (cluster.json.members | selectattr('role', 'in', ['leader', 'master']) | map(attribute='name') | list + [''])[0] }}"
        candidate: >-
          {{ (cluster.json.members | selectattr('name', 'equalto', candidate) | map(attribute='name') | list
          + cluster.json.members | selectattr('host', 'equalto', candidate_address) | map(attribute='name') | list + [candidate])[0] }}
  acknowledged: status in [200, 202]
  refused: status in [400, 401, 403, 412]
  failed: answer if status == 503 and answer is search('failed') else none    # otherwise the outcome is unknown

maintenance:
  vacuum:                          # the whole database `patroni_database`
    leader_only: true
    also:
      size: {sql: SELECT pg_database_size(current_database());}
    risk: >-
      none if size.answer is match('[0-9]{1,9}$')
      else 'the database may hold more than 1 GB, so an unthrottled VACUUM can saturate its disk and delay the replicas'
    ask: {sql: VACUUM;}
    acknowledged: answer is match('VACUUM')
    refused: answer is search(':\s+[0-9A-Z]{5}:')
  checkpoint:                      # a restartpoint on a replica
    also:
      permitted:
        sql: >-
          SELECT current_setting('is_superuser') = 'on'
          OR EXISTS (SELECT FROM pg_roles WHERE rolname = 'pg_checkpoint' AND pg_has_role(oid, 'usage'));
    unavailable: "'the role ' ~ patroni_user ~ ' is neither a superuser nor a member of pg_checkpoint' if permitted.answer == 'f' else none"
    ask: {sql: CHECKPOINT;}
    acknowledged: answer == 'CHECKPOINT'
    refused: answer is search(':\s+[0-9A-Z]{5}:')

# The lock expires ttl after its last renewal, and is renewed every loop_wait. If the failed host also ran the DCS
# leader, the new DCS leader restarts the ttl. With etcd that adds up to 5 s, of which 2 s are the DCS election. If the
# leader is unresponsive, the replicas spend another 2 s trying to contact it.
failover:
  from: "{{ patroni_ttl - patroni_loop_wait }}"
  to: "{{ patroni_ttl + 5 }}"
  silent: {from: "{{ patroni_ttl - patroni_loop_wait }}", to: "{{ patroni_ttl + 7 }}"}
  store: 2
  hands_over: true                 # a leader that stops gracefully releases the lock
stop: {signal: TERM, usually: 30}

# The patterns allow for the doubled or escaped quotes of `csvlog` and `jsonlog`.
clients:
  ports: [postgresql]
  # The statistics of tables and databases are up to 10 s late, and include rolled-back attempts. Transaction IDs are immediate.
  writes:
    ask:
      counter: {file: scripts/count_commits.psql}
    counts: "{'': answer[2:]} if answer is match('f [0-9]+$') else {} if answer is match('t [0-9]+$') else none"
    own: [""]
  sessions:
    ask:
      sql: >-
        SELECT DISTINCT host(client_addr), CASE WHEN backend_type = 'walsender' THEN 'internal' END, usename
        FROM pg_stat_activity WHERE client_addr IS NOT NULL;
    line: '^(?P<address>[\da-f:.]+)\|(?P<internal>\w*)\|(?P<login>.*)$'
  logged:
    read_only:
      - 'cannot execute [\w() ]+ (in a read-only transaction|during recovery)'
      - cannot (set transaction read-write mode|assign TransactionIds|create temporary tables) during recovery
      - cannot acquire lock mode \w+ on database objects while recovery is in progress
      - cannot use serializable mode in a hot standby
    access:
      - '(no pg_hba.conf entry|pg_hba.conf rejects connection) for host \\?"+(?P<address>[\da-f:.]+)\\?"+, user \\?"+(?P<login>[^"\\]+)\\?"'

# Patroni's output includes PostgreSQL's log lines, unless PostgreSQL writes its own log files.
logs:
  files: ["{{ patroni_logs }}", "{{ patroni_postgresql_logs }}"]
  line: '^(?P<time>\S+ [\d:.,]+)(?: \w+ \[\d+\])? (?P<level>[A-Z]+): +(?P<message>.*)'
  other_formats: true
  zone: host
  # The server translates this description in the same way as its log. `lc_messages` alone does not show the language, because
  # it can defer to the environment.
  translated:
    ask: {sql: "SELECT 'language: ' || pg_describe_object('pg_language'::regclass, oid, 0) FROM pg_language WHERE lanname = 'sql';"}
    value: "'' if answer == 'language: language sql' else 'lc_messages' if answer is match('language: ') else none"
  levels: {LOG: INFO, DETAIL: INFO, HINT: INFO, STATEMENT: INFO}
  markers:
    recovering: No PostgreSQL configuration items changed
    data_opened: database system was      # from PostgreSQL, which has a log level of its own
    joining: trying to bootstrap from
    shutdown_requested: received fast shutdown request
    terminating: database system is shut down
  harmless:
    - cannot execute .+ in a read-only transaction        # drills write through replicas too
    - the database system is (starting up|shutting down|not yet accepting connections)
    - terminating (connection|walreceiver process) due to administrator command    # a clean shutdown
    - canceling authentication due to timeout
    - connection to client lost|could not (send|receive) data (to|from) client    # a client disconnected
    - lock file "postmaster.pid" already exists
    - specified neither primary_conninfo nor restore_command
    - (Postgresql|postgres) is not running
    - Can not fetch local timeline
    - Failed to determine PostgreSQL state
    - Retry got exception
    - AsyncExecutor is busy
    - Request failed to
    # The DCS is unreachable, which is expected for a partitioned leader.
    - Error communicating with DCS|No more machines in the cluster|Failed to get list of machines
    - Could not get the list of servers
    - Request to server \S+ failed|^(GET|POST) \S+ request failed|watchprefix failed
    - ^Exception happened during processing of request|^Traceback    # a client of its REST API disconnected
    - wait_for_startup\(\) called when not in starting state
    - Loop time exceeded                                  # a busy host
    - Watchdog not supported

# Recommended changes of settings. docs/reference/description-keys.md documents the keys.
recommendations:
  failsafe-mode:
    setting: failsafe_mode
    current: patroni_failsafe_mode | bool
    when: not patroni_failsafe_mode | bool
    requires:
      the member runs Patroni 3.0 or later: version is not match('[12][.]')
    proposed: "true"
    symptom: {figure: outage, over: 0, after: [lose-store]}
    trade_off: the primary survives a DCS outage only while it reaches the REST API of every other member
    how: >-
      first check that `restapi.allowlist` and `restapi.authentication` allow POST requests between the members. Then run
      `patronictl edit-config -s failsafe_mode=true`
  # A watchdog needs a timeout of at least `loop_wait`. With `safety_margin: -1`, its timeout is half of `ttl`.
  # Patroni requires room for two `retry_timeout`s, but a partitioned primary can need nearly three to demote itself.
  ttl:
    setting: ttl
    current: patroni_ttl
    when: patroni_ttl > 20    # Patroni 4 accepts no lower value
    proposed: "20"
    symptom: {figure: failover, over: 27}
    trade_off: >-
      `retry_timeout` has to shrink with `ttl`, so a shorter DCS or network stall demotes the primary
    how: >-
      run `patronictl edit-config -s ttl=20{{ '' if patroni_loop_wait is defined and patroni_retry_timeout is defined
      and patroni_loop_wait <= [10, 20 - 3 * patroni_retry_timeout] | min else ' -s loop_wait=4 -s retry_timeout=5' }}`.
      A `watchdog.safety_margin` above 10 has to be lowered first
  synchronous-mode:
    setting: synchronous_mode
    current: patroni_mode != 'asynchronous'
    when: patroni_mode == 'asynchronous'
    requires:
      synchronous_commit is neither local nor off: patroni_synchronous_commit not in ['local', 'off', false]
    proposed: "true"
    symptom: {figure: data_loss, over: 0}
    trade_off: every commit waits for a replica, and only that replica can be promoted
    how: >-
      first check that no failover candidate has the tag `nosync`, because only a synchronous replica is promoted. Then run
      `patronictl edit-config -s synchronous_mode=true`
