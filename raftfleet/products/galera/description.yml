# MariaDB Galera. Every node accepts writes, so there is no leader. The keys are documented in docs/reference/description-keys.md.
about: MariaDB Galera
driver: mysql
secret_variables: [galera_password]

variables:
  # The port for SQL clients.
  galera_port: 3306
  # The port for replication between the nodes.
  galera_cluster_port: 4567
  # The port for incremental state transfers (IST).
  galera_ist_port: 4568
  # The port for state snapshot transfers (SST).
  galera_sst_port: 4444
  # The system user that can log in to MariaDB through the local socket.
  galera_user: mysql
  # The password of `galera_sql_user`, if no system user can log in without one, as in the official container image.
  galera_password: ""
  # The MariaDB account that logs in through the local socket with `galera_password`.
  galera_sql_user: root
  # The local socket, or empty for the default of the mariadb client.
  galera_socket: ""
  # The log: `output` for the output of the process, or the file in `log_error`.
  galera_logs: output
  # The data directory. If it is empty, it is read from the server.
  galera_data_dir: ""
  # The directories of InnoDB's files, the binary log and the GCache, if they are elsewhere. They are read from the server.
  galera_other_data_dirs: []
  # The value of `innodb_flush_log_at_trx_commit`.
  galera_flush_log: 1
  # The value of `evs.suspect_timeout` in `wsrep_provider_options`, in seconds.
  galera_suspect_timeout: 5
  # The value of `evs.keepalive_period`, in seconds.
  galera_keepalive_period: 1
  # The value of `evs.inactive_check_period`, in seconds.
  galera_inactive_check_period: 0.5
  # The number of garbd processes that are members of the cluster.
  galera_arbitrators: 0
ports: {client: "{{ galera_port }}", cluster: "{{ galera_cluster_port }}"}
beside: {ist: "{{ galera_ist_port }}", sst: "{{ galera_sst_port }}"}      # open only during a state transfer
programs: [mariadbd, mysqld]
data: "{{ [galera_data_dir] + galera_other_data_dirs }}"

discovery:
  files: >-
    ([options['defaults-file']] if options['defaults-file'] is defined else ['/etc/my.cnf', '/etc/mysql/my.cnf'])
    + text | regex_findall('(?m)^!include\s+(\S+)')
    + text | regex_findall('(?m)^!includedir\s+(\S+)') | map('regex_replace', '/?$', '/*.cnf', count=1) | list
  galera_socket: options.socket | default(config.socket)

ways:
  sql: &mariadb                     # dirty reads keep a partitioned node readable
    program:
      - mariadb
      - --no-defaults
      - "{{ '--socket=' ~ galera_socket if galera_socket else '--protocol=socket' }}"
      - --skip-ssl-verify-server-cert    # recent clients reject a private CA even on the local socket
      - --default-character-set=utf8mb4
      # The server's own sql_mode, such as ONLY_FULL_GROUP_BY, could reject the queries.
      - --init-command=SET wsrep_dirty_reads = ON, sql_mode = 'STRICT_TRANS_TABLES,NO_ENGINE_SUBSTITUTION,NO_BACKSLASH_ESCAPES'
      - "{{ '-Bu' ~ galera_sql_user if galera_password else '--batch' }}"    # -B is --batch
      - --binary-mode               # turns off client commands such as `system`
      - --raw
      - --skip-column-names
      - --unbuffered
      - --force
    user: "{{ galera_user }}"
    environment: {MYSQL_PWD: "{{ galera_password }}"}
    mark: SELECT '{{ mark }}';
    quotes: sql
    read_only: SET SESSION TRANSACTION READ ONLY;
    denied:                         # by error number, because `lc_messages` translates the texts
      ERROR 1176: raftfleet.raftfleet is a view or another application's table. Rename or drop it
      ERROR (1044 .*'raftfleet'(?!@)|114[23]): the MariaDB user {{ galera_user }} needs all privileges on the database raftfleet
      ERROR (1045|1698):
        cause: login
        hint: &login >-
          {{ 'galera_sql_user or galera_password is wrong' if galera_password else 'MariaDB must allow the system user ' ~ galera_user
          ~ ' to log in through the local socket; set galera_user to use another user, or set galera_password' }}
      ERROR (1044|1227): *login
      ERROR (1820|1862|4151): {cause: policy, hint: "the account is locked, or its password has expired: correct that with ALTER USER"}
  counter: {<<: *mariadb, login: SET wsrep_sync_wait = 0;}    # a separate session, which does not wait for replication
  files: {program: [sh], runs: [mariadb, my_print_defaults], mark: "echo {{ mark }}", user: "{{ galera_user }}"}

# An arbitrator has an empty address.
member_list:
  ask: {sql: "SHOW STATUS LIKE 'wsrep_incoming_addresses';"}
  value: fields.wsrep_incoming_addresses.split(',') | select | list

version: {ask: {sql: SELECT VERSION();}, value: answer}

# Variables that the inventory does not set are read from the cluster.
settings:
  required: [galera_arbitrators, galera_flush_log]
  ask: {sql: SELECT @@wsrep_provider_options;}
  also:
    folder: {sql: SELECT @@datadir;}
    members: {sql: "SHOW STATUS WHERE Variable_name IN ('wsrep_cluster_size', 'wsrep_incoming_addresses');"}
    paths:
      sql: >-
        SELECT CONCAT_WS(';', @@innodb_log_group_home_dir, @@innodb_data_home_dir, @@innodb_undo_directory,
        REGEXP_REPLACE(@@log_bin_basename, '[^/]*$', ''));
    flush: {sql: SELECT @@innodb_flush_log_at_trx_commit;}
    server: {sql: "SHOW VARIABLES WHERE Variable_name IN ('port', 'log_error', 'wsrep_sst_receive_address');"}
  galera_port: server.fields.port | int or none
  galera_cluster_port: answer | regex_search('gmcast.listen_addr = [^;]*:(\d+);', '\1') | default([], true) | first | int
  galera_ist_port: answer | regex_search('ist.recv_addr = [^;]*:(\d+);', '\1') | default([], true) | first | int
  galera_sst_port: server.fields.wsrep_sst_receive_address | regex_search(':(\d+)$', '\1') | default([], true) | first | int
  galera_logs: >-
    server.fields.log_error | regex_replace('^[.]/', folder.answer) if server.fields.log_error is search('/') else none
  # An arbitrator is the only kind of member that has no client address.
  galera_arbitrators: >-
    [members.fields.wsrep_cluster_size | int - members.fields.wsrep_incoming_addresses.split(',') | select | list | length, 0] | max
  galera_flush_log: flush.answer | int if flush.answer is match('\d$') else none
  galera_data_dir: folder.answer if folder.answer is match('/') else none
  galera_other_data_dirs: >-
    (paths.answer.split(';') + answer | regex_findall('gcache.dir = ([^;]*)'))
    | select('match', '/') | reject('equalto', folder.answer) | unique | list or none
  galera_suspect_timeout: answer.partition('evs.suspect_timeout = ')[2].partition(';')[0] | iso8601_seconds
  galera_keepalive_period: answer.partition('evs.keepalive_period = ')[2].partition(';')[0] | iso8601_seconds
  galera_inactive_check_period: answer.partition('evs.inactive_check_period = ')[2].partition(';')[0] | iso8601_seconds

# A rejoining node becomes Synced after an incremental (IST) or full (SST) state transfer.
status:
  ask:
    sql: >-
      SHOW STATUS WHERE Variable_name IN ('wsrep_ready', 'wsrep_cluster_status', 'wsrep_local_state_comment',
      'wsrep_last_committed', 'wsrep_cluster_state_uuid', 'wsrep_incoming_addresses');
  takes_writes: >-
    fields.wsrep_ready == 'ON' and fields.wsrep_cluster_status == 'Primary' and fields.wsrep_local_state_comment == 'Synced'
  position: none if fields.wsrep_last_committed == '-1' else fields.wsrep_last_committed   # -1 means unknown
  history: fields.wsrep_cluster_state_uuid
  # Some versions list a node as AUTO instead of by its address.
  sees: fields.wsrep_incoming_addresses.split(',') | select | list if 'AUTO' not in fields.wsrep_incoming_addresses else none

# A joiner does not respond until its state snapshot transfer (SST) and InnoDB's crash recovery have ended.
progress:
  helpers:
    rsync: state transfer
    mbstream: state transfer
    mariabackup: preparation of the snapshot
    mariadb-backup: preparation of the snapshot
    mariadbd: log replay
    mysqld: log replay

votes: {stopped_leave: true, arbitrators: galera_arbitrators}

# After a full shutdown, the node that stopped last has the latest data and is marked safe_to_bootstrap. If all nodes
# crashed, no node is marked, and they restore the primary component together once all of them are back.
first_start:
  ask:
    files: {file: scripts/saved_state.sh}
  position: fields.seqno | int + 1 if fields.safe_to_bootstrap == '1' else none
  command: galera_new_cluster {{ service }}

# A trigger runs as its definer, but a view can run functions as the user who queries it. `USE INDEX` fails on a view, and a
# drill tries `read` before it writes.
# Error 1047 means that the node is not synced, 1213 that certification failed, and 1062 that the key exists.
writes:
  prepare:
    sql: >-
      CREATE DATABASE IF NOT EXISTS raftfleet;
      CREATE TABLE IF NOT EXISTS raftfleet.raftfleet (name VARCHAR(255) PRIMARY KEY, value TEXT) CHARACTER SET utf8mb4;
  write:
    ask: {sql: "REPLACE INTO raftfleet.raftfleet VALUES ({{ key }}, {{ value }}); SELECT ROW_COUNT();"}
    acknowledged: answer in ['1', '2']
    refused: answer is search('ERROR (1047|1213)')
  read:
    ask: {sql: "SELECT value FROM raftfleet.raftfleet USE INDEX (PRIMARY) WHERE name = {{ key }};"}
    value: answer
    missing: answer == '' or answer is search('(?m)^ERROR 1146')    # no such table; recent clients print the query first
  read_many:                        # before MariaDB 10.5 this fails, and the keys are read one by one
    ask: {sql: "SELECT JSON_OBJECTAGG(name, value) FROM raftfleet.raftfleet USE INDEX (PRIMARY) WHERE name IN ({{ keys | join(', ') }});"}
    values: json
  create:
    ask: {sql: "INSERT INTO raftfleet.raftfleet VALUES ({{ key }}, {{ value }}); SELECT ROW_COUNT();"}
    acknowledged: answer == '1'
    refused: answer is search('ERROR (1047|1062|1213)')
  swap:
    ask:
      sql: >-
        UPDATE raftfleet.raftfleet USE INDEX (PRIMARY) SET value = {{ value }} WHERE name = {{ key }} AND value = {{ expected }};
        SELECT ROW_COUNT();
    acknowledged: answer == '1'
    refused: answer is search('^0$|ERROR (1047|1213)')
  remove:
    ask: {sql: "DELETE FROM raftfleet.raftfleet WHERE name = {{ key }}; SELECT 'done';"}
    acknowledged: answer == 'done' or answer is search('ERROR 1146')
  remove_many:
    ask: {sql: "DELETE FROM raftfleet.raftfleet WHERE name IN ({{ keys | join(', ') }}); SELECT 'done';"}
    acknowledged: answer == 'done' or answer is search('ERROR 1146')
  harmless: {sql: "EXPLAIN DELETE FROM raftfleet.raftfleet WHERE name = {{ key }};"}
  may_forget:
    why: >-
      'innodb_flush_log_at_trx_commit is ' ~ galera_flush_log ~ ', so InnoDB syncs once a second; with 1 nothing is lost'
      if galera_flush_log != 1 else ''
    seconds: 2
  clean_up:                         # keeps the keys of another run, and other objects in the database
    ask:
      sql: {file: scripts/clean_up.sql}
    acknowledged: answer is search('done')

# An address that the server has resolved to a name matches neither pattern. Three refusals have no pattern: a locked account is not
# logged, "Too many connections" has no address, and a host without an account is logged like a TCP health check.
clients:
  writes:                           # the write sets that originated on this node, and passed certification
    ask:
      counter: SHOW STATUS WHERE Variable_name IN ('wsrep_cluster_status', 'wsrep_replicated', 'wsrep_local_cert_failures');
    counts: >-
      {'': fields.wsrep_replicated | int - fields.wsrep_local_cert_failures | int} if fields.wsrep_cluster_status == 'Primary' else {}
    own: [""]
  sessions:
    ask: {sql: "SELECT host, user FROM information_schema.processlist WHERE command != 'Connect';"}
    line: '^(?P<address>[\da-f:.]+):\d+\t(?P<login>.*)$'
  logged:
    access: ["Access denied for user '(?P<login>[^']+)'@'(?P<address>[\\da-f]*[:.][\\da-f:.]+)'(?= \\(using password)"]

logs:
  files: ["{{ galera_logs }}"]
  line: '^(?P<time>\S+ +\S+) \d+ \[(?P<level>\w+)\] (?P<message>.*)'
  time: "%Y-%m-%d %H:%M:%S"
  zone: host
  translated:
    ask: {sql: SELECT @@GLOBAL.lc_messages;}
    value: "'' if answer is match('en_') else 'lc_messages' if answer is match('[a-z]+_[A-Z]+$') else none"
  markers:
    recovering: "Found saved state:"
    # A state UUID of zeros does not show a loss. Galera also saves it during DDL, so that a crash is followed by an SST.
    joining: Could not open state file for reading
    shutdown_requested: Normal shutdown
    terminating: Shutdown complete
    snapshot_receiving: "--role 'joiner'"
    snapshot_received: Server status change initialized -> joined
  harmless:
    - Aborted connection
    - Invalid \(old\?\) table or database name     # any listing of the databases logs this for a directory such as lost+found
  problems: [Inconsistency detected, inconsistent with group]

stop: {signal: TERM, usually: 30}

# Commits stall until the remaining nodes agree that a node has failed. A node that stops gracefully announces its exit.
failover: {from: 0, to: galera_suspect_timeout + 5}

# Galera runs the rebuild of the drills' table on all nodes at the same time, and blocks all writes meanwhile.
maintenance:
  optimize:
    leader_only: true
    ask: {sql: OPTIMIZE TABLE raftfleet.raftfleet;}
    acknowledged: answer is search('status\s+OK')
    refused: answer is search('(?i)error')

lacks:
  membership: nodes join and leave automatically
  switchover: Galera has no leader

# Recommended changes of settings. docs/reference/description-keys.md documents the keys.
recommendations:
  # A node refuses to start if the timeout is less than three keepalive periods or two check periods. `SET GLOBAL` accepts it.
  suspect-timeout:
    setting: evs.suspect_timeout
    current: "'PT%.12gS' % galera_suspect_timeout"
    when: galera_suspect_timeout > [5, 3 * galera_keepalive_period, 2 * galera_inactive_check_period] | max | round(0, 'ceil')
    proposed: PT{{ [5, 3 * galera_keepalive_period, 2 * galera_inactive_check_period] | max | round(0, 'ceil') | int }}S
    symptom: {figure: outage, over: 8, after: [kill, crash, pause, partition, partition-in, partition-out]}
    trade_off: a node that is unreachable for that long is then evicted. Across a WAN, the vendor advises PT30S
    how: >-
      change it within the existing `wsrep_provider_options` in the configuration file, and restart one node at a time. Wait until
      all nodes are Synced before each restart. Do not rely on `SET GLOBAL`, which also accepts values with which a node cannot start
