# The audit rules for Redis and Valkey, and for Sentinels on the servers' hosts. docs/reference/audit-rules.md documents the keys.
#
# Limits of the audit and of the cluster state:
# - Without the group `store`, only the unit and the configuration file of a Sentinel on a server's host are checked.
# - Only the first 2 MiB of the append-only file are parsed. A missing manifest is not reported during a rewrite, which creates it.
# - With an `allkeys-*` policy, no key counts towards a loss once the server has evicted keys or uses half of `maxmemory`.
# - Eviction excuses no missing test key if `evicted_keys` has counted fewer, if the cache has lost over half of its other keys, after a
#   flush, or after a server has restarted as master without its append-only file.
# - Test keys beyond the first 5,000, or outside `db0`, count as the user's and can hide a loss.
restart_procedure: >-
  begin only if `INFO replication` on the master shows all replicas as `online`, and the Sentinels have their quorum. Restart one
  replica at a time, and wait until it reports `master_link_status:up`. Then stop the master, and keep it stopped until the Sentinels
  have promoted a replica and the other replicas follow it. If it returned earlier, the replicas would copy the data that it has
  loaded from disk. Writes fail for `down-after-milliseconds` plus a few seconds, and whenever fewer than `min-replicas-to-write`
  replicas are online. Before Redis 7, the master's last writes can be lost

facts:
  stored_membership: none    # the servers do not vote
  peer_addresses:
    about: The master and the replicas, at the addresses that the Sentinels report.
    value: Redis.with_source(Redis.peer_addresses(sentinel_words, 'replication', 'master|slave'), applied_text, version)
  seeds_in_configuration: Peers.seeds(Peers.at('master', [next_config.replicaof | default('') | replace(' ', ':')]))
  identities: {function: redis.identities}
  start_requirements:
    about: The snapshot or the append-only files, the ACL file, the modules, the locale, the log file, the socket and the addresses in `bind`.
    function: redis.start_requirements
  start_conflicts:
    applies: running and not deployed and next_start_is_known
    function: redis.start_conflicts
    if_unknown: {aof_damage: []}
  peer_tls: {function: redis.peer_tls}
  aof_manifest: {function: redis.start_manifest}
  aof_damage:
    about: The files in the AOF manifest that are unreadable, or have an invalid command in their first 2 MiB.
    applies: aof_manifest and supervisor in ['systemd', 'commands']
    as_node: true
    command: {file: scripts/check_aof.sh, with: {manifest: aof_manifest}}
    value: answer.splitlines() | select | list if status == 0 else undef('python3 is missing or failed')

  # --- the running server ----------------------------------------------------------------------------------------------
  info:
    secret: true
    ask: {redis_long: "INFO\r\nPING"}
    value: fields if fields.run_id is defined else undef('the request failed')
    needs: the ACL permission +info
  live:
    secret: true
    ask: {redis_long: "CONFIG GET *\r\nPING"}
    value: Redis.pairs(answer) if answer is match('[*]') else undef('the request failed')
    needs: the command CONFIG under its own name, and the ACL permission +config|get
  # Redis 4 has only the earlier names.
  live_settings:
    secret: true
    value: dict(live | map('replace', 'slave', 'replica') | zip(live.values()))

  # --- the next start --------------------------------------------------------------------------------------------------
  next_start_is_known:
    about: Whether the supervisor starts the server without a wrapper script, so that its next command line is known.
    value: next_arguments | select('search', '(redis6?|valkey)-server$') | list | length > 0
  applied_text: {secret: true, function: redis.applied_text}
  next_text: {secret: true, function: redis.next_text}
  next_lines:
    secret: true
    value: next_text | regex_findall('(?m)^[ \t]*([\w.-]+)[ \t]*["\x27]?(.*?)["\x27]?[ \t\r]*$')
  next_config: {secret: true, function: redis.configured_settings}
  next_save: {function: redis.next_save}
  next_directory:
    applies: supervisor == 'systemd' and next_config.dir | default('') is match('/')
    command: readlink -m {{ next_config.dir | quote }}
    value: answer if status == 0 else undef('the command failed')
  compared_defaults: {function: redis.compared_defaults}
  size_units: "{'': 1, 'b': 1, 'k': 1000, 'kb': 1024, 'm': 1000 ** 2, 'mb': 1024 ** 2, 'g': 1000 ** 3, 'gb': 1024 ** 3}"
  default_backlog: "'10mb' if info.valkey_version | default('0') is version('8', '>=') else '1mb'"
  next_sizes: {function: redis.next_sizes}
  changed_logins:
    about: The passwords that differ between the process and its files. A password with an escape sequence is not compared.
    function: redis.changed_logins
  file_limit:
    about: The limit of open files, if it can be the reason for a lower `maxclients`.
    applies: Redis.has_fewer_clients(live, next_config)
    value: open_files.limit
  other_changes: {function: redis.other_changes}
  running_settings:
    applies: next_start_is_known
    function: redis.running_settings
    if_unknown: &no_changes {other_changes: {running: [], next: []}}
  next_settings:
    applies: next_start_is_known
    function: redis.next_values
    value: "answer | combine({'save': next_save, 'dir': next_directory or live.dir}, dict(changed_logins | product(['changed'])), dict(other_changes.next))"
    if_unknown: *no_changes
  compared_names: {function: redis.compared_names}
  settings_source: files | first | default('the command line')

  # Redis has no configuration check. Since Redis 7, CONFIG GET reports every setting, but hidden settings only by their exact name.
  unlisted_directives: {secret: true, function: redis.unlisted_directives}
  unknown_directives:
    about: The directives in the configuration that the server does not support.
    secret: true
    applies: unlisted_directives | length > 0
    ask: {redis_long: "CONFIG GET {{ unlisted_directives | join(' ') }}\r\nPING"}
    value: unlisted_directives | reject('in', answer.splitlines()[2::4]) | list if answer is match('[*]') else undef('the request failed')
  config_error:
    applies: next_start_is_known and version is version('7', '>=')
    function: redis.config_error
  running_files: {secret: true, applies: not next_start_is_known, value: live}
  configured_files: {secret: true, applies: next_start_is_known, value: next_config}
  named_files: {secret: true, value: running_files or configured_files}
  tls_files: Redis.tls_files(named_files, tls_ports)
  certificate_files: tls_files | selectattr(0, 'search', 'cert') | map('last') | unique | list
  required_files: {function: redis.required_files}
  tls_ports: "[named_files['tls-port'] | int] if named_files['tls-port'] | default(0) | int else []"
  client_only_tls: {function: redis.client_only_tls}
  ignored_settings: {applies: not deployed and next_start_is_known, function: redis.ignored_settings}
  shared_settings: {function: redis.shared_settings}
  modules:
    ask: {redis: INFO modules}
    value: answer | regex_findall('module:name=([^,]+)') | sort | join(', ') or 'none'
  runtime_paths: "{info.config_file | dirname: 'write'} if info.config_file else {}"
  rewritten_paths:
    about: The directory of the configuration file, in which CONFIG REWRITE creates a temporary file.
    paths: runtime_paths | list
    value: General.with_unit_access(answer, unit_access)
    if_unknown: {unit_access: {}}

  # --- persistence -----------------------------------------------------------------------------------------------------
  appends: info.aof_enabled == '1'
  reported_save:
    applies: not appends
    ask: {redis: CONFIG GET save}
    value: (answer.splitlines() + [''])[4] if answer is match('[*]') else none
    needs: the ACL permission +config|get
  configured_save:
    applies: not appends and reported_save is none
    value: next_save if next_start_is_known else undef('the command CONFIG is renamed')
  snapshot_interval:
    about: The longest time in seconds until a write is in a snapshot. It is 0 without snapshots, or with an append-only file.
    value: ((reported_save or configured_save or '0').split()[::2] | map('int') | max)
  stores_data: appends or snapshot_interval > 0
  online_replicas: info.values() | select('search', ',state=online,') | list | length
  priority: info.slave_priority | default(100) | int
  # The Sentinels need up to 5 s more than `down-after-milliseconds` to promote a replica.
  returns_as_master:
    about: Whether the supervisor restarts this master after a crash before the Sentinels have replaced it.
    value: leader and restarts and (restart_delay or 0) < redis_down_after + 5
  next_appends:
    applies: next_start_is_known
    value: next_config.appendonly | default('no') | lower == 'yes'
  persistence_errors: {function: redis.persistence_errors}
  refuses_writes:
    about: Whether a failed write to disk makes the server refuse writes as the master.
    applies: persistence_errors
    function: redis.refuses_writes
  memory: {function: redis.memory}

  # --- logins ----------------------------------------------------------------------------------------------------------
  users:
    secret: true
    ask: {redis_long: "ACL LIST\r\nPING"}
    value: dict(answer | regex_findall('(?m)^user (\S+)( on .*?)\r$')) if answer is match('[*]') else undef('the request failed')
    needs: Redis 6 or later, and the ACL permission +acl|list
  master_users: {secret: true, once: true, value: users}
  clients:
    secret: true
    once: true
    ask: {redis_long: "CLIENT LIST\r\nPING"}
    value: answer if answer is match('[$]') else undef('the request failed')
    needs: the ACL permission +client|list
  connected_users:
    about: The ACL users of the master's clients. Replicas count if `min-replicas-to-write` makes writes depend on them.
    once: true
    value: clients | regex_findall(' flags=' ~ ('' if redis_min_replicas else '[^S]') ~ '.* user=(\S+)') | unique | list
  sentinel_user:
    about: The ACL user as which the Sentinels log in to the master.
    once: true
    value: clients | regex_findall(' name=sentinel-\w+-cmd .* user=(\S+)') | first | default('')
  sentinel_version:
    about: The version of a Sentinel. It is read only if the Sentinels' ACL user is restricted.
    applies: users.get(sentinel_user, '') is search(' -')
    ask: {sentinel: "INFO server\r\nPING"}
    value: Redis.product_version(fields) or undef('the request failed')
    needs: a running Sentinel, with the ACL permission +info
  dry_runs: {applies: sentinel_version, function: redis.dry_runs}
  dry_run_results:
    about: Whether the server would permit each command of a promotion. `ACL DRYRUN` executes nothing.
    applies: dry_runs
    ask: {redis_long: "ACL DRYRUN {{ dry_runs | map('join', ' ') | join('%cACL DRYRUN ' | format(10)) }}\r\nPING"}    # one per line
    value: answer.splitlines() | reject('match', '[$]|[+]PONG') | list
  denied_to_sentinels:
    about: The commands of a promotion that the Sentinels' user has no permission for.
    applies: not unknown_to_sentinels
    function: redis.denied_to_sentinels
  passwords:
    secret: true
    value: dict(users | zip(users.values() | map('regex_findall', ' (#\w+|nopass)') | map('sort')))
  permissions:
    secret: true
    value: dict(users | zip(users.values() | map('regex_findall', ' ([-+~%&][^\s)]+)') | map('sort')))
  master_passwords: {secret: true, once: true, value: passwords}
  master_permissions: {secret: true, once: true, value: permissions}
  unusable_users:
    about: The master's ACL users with a login that this node refuses, and the reason.
    function: redis.unusable_users
  locked_out_clients:
    applies: not leader and priority > 0
    function: redis.locked_out_clients
  other_permissions: >-
    master_permissions | dictsort | reject('in', permissions | dictsort) | map('first') | select('in', users)
    | product(['has other permissions']) | list
  replication_user: live.masteruser | default('', true) or 'default'
  replication_login_error: {function: redis.replication_login_error}
  acl_file_lines:
    secret: true
    applies: next_start_is_known and next_config.aclfile | default('')
    as_node: true
    command: awk '$1 == "user" {$1 = ""; print}' <{{ next_config.aclfile | quote }}
    value: answer.splitlines() if status == 0 else undef('the file cannot be read')
  acl_file_users: {applies: acl_file_lines is not none, value: "acl_file_lines | map('split') | select | map('first') | list"}
  start_passwords: {secret: true, applies: running and next_start_is_known, function: redis.start_passwords}
  start_changes: {applies: running and next_start_is_known, function: redis.start_changes}
  unsaved_users:
    applies: next_start_is_known
    function: redis.unsaved_users

  # --- the Sentinels ---------------------------------------------------------------------------------------------------
  sentinel_words:
    ask:
      sentinel: "SENTINEL MASTER {{ redis_sentinel_name }}\r\nSENTINEL SENTINELS {{ redis_sentinel_name }}\r\n\
        SENTINEL REPLICAS {{ redis_sentinel_name }}\r\nPING"
    value: answer | regex_replace('[$]\d+\r\n', '') | replace('\r\n', ' ') if answer is match('[*]') else undef('the request failed')
    needs: a running Sentinel, with the ACL permission +sentinel
  sentinel:
    about: A Sentinel's view, with the number of Sentinels that it `knows`, those that are `up`, and the address and run id of each usable replica.
    function: redis.sentinel_view
  sentinels_needed: "[sentinel.quorum, sentinel.knows // 2 + 1] | max"
  has_sentinel:
    about: Whether a Sentinel listens on the node's host.
    command: {file: scripts/listeners.sh, with: {port: redis_sentinel_port | int}}
    value: answer != '0' if answer is match('\d+$') else undef('the command failed')
  failure_domain: "'zone ' ~ declared_zone if declared_zone else 'host ' ~ machine"
  promotion_obstacle:
    about: Why the Sentinels would not promote this replica, or an empty string.
    value: >-
      '' if leader else Redis.replica_obstacle(info, priority) or state.cannot_lead
      or Redis.discovery_obstacle(sentinel, cluster_size, address, info.run_id)
  replicates: leader or info.master_link_status | default('') == 'up'
  local_sentinel:
    about: The unit of the Sentinel on the node's host, unless the inventory lists the Sentinels as a cluster.
    applies: not coordinators
    value: sentinel_unit
  sentinel_unit:
    applies: supervisor == 'systemd' and has_sentinel
    needs: root
    command: {file: scripts/sentinel_unit.sh, with: {port: redis_sentinel_port | int}}
    value: fields if fields.unit is defined else undef('the process of the Sentinel was not found')
  sentinel_paths:
    about: The configuration file of that Sentinel and its directory, if the Sentinel has the server's user.
    applies: local_sentinel.file | default('') != '' and local_sentinel.owner == user
    paths: "[local_sentinel.file, local_sentinel.file | dirname]"
  renamed_commands:
    about: The commands of a promotion that the server has renamed, with whether each is disabled.
    value: >-
      dict(applied_text | regex_findall('(?im)^\s*rename-command\s+"?(config|slaveof|client|multi|exec)"?\s+(""|\x27\x27)?'))
  unknown_to_sentinels:
    about: The renamed commands that the Sentinels cannot run. Unless a command is disabled, that takes the file of a local Sentinel.
    applies: renamed_commands | length > 0
    function: redis.unknown_to_sentinels

  # --- the cluster state -----------------------------------------------------------------------------------------------
  health: {function: redis.health}
  objects:
    about: The databases. Only a drill sends `GET`, for its own test keys.
    ask: {redis_keyspace: "{{ own_key_names | map('regex_replace', '(.+)', 'GET \\1%c' | format(10)) | join }}INFO keyspace"}
    value: Redis.databases(answer, info)
    needs: the ACL permission +info
  replica_data: {function: redis.replica_data}
  state_launchers: "{'scripts': ['docker-entrypoint.sh'], 'clients': '(redis6?|valkey)-cli'}"
  state_accounts:
    about: The ACL users. Only drills and `observe` read them.
    ask: {redis_long: "ACL LIST\r\nPING"}
    value: Passwords.with_digests(Redis.accounts(answer))
    needs: the ACL permission +acl|list
  list_search: {function: redis.list_search}
  list_names:
    about: The lists, from `SELECT` and one `SCAN` in each small database. Only `observe` reads them.
    applies: in_procedure
    ask: {redis_keyspace: "{{ list_search.commands }}\r\nINFO keyspace"}
    value: Redis.list_names(answer, list_search)
    needs: &lists the ACL permissions +select +scan +llen +ttl, and read access to the keys
  state_lists:
    about: The `LLEN` and `TTL` of those lists. Only `observe` reads them.
    applies: in_procedure
    ask: {redis_keyspace: "{{ list_names.commands }}\r\nINFO commandstats\r\nINFO keyspace"}
    value: Redis.list_lengths(answer, list_names, info)
    needs: *lists
  state_commands: {ask: {redis_long: "INFO commandstats\r\nPING"}}
  state_log: {function: redis.replicated_log}
  state_eviction:
    about: The counters of evictions and flushes. Only drills and `observe` read them.
    applies: info.maxmemory_policy is match('allkeys') and info.maxmemory != '0'
    value: Redis.eviction_counters(state_commands, info, in_procedure=in_procedure)
  state_omissions:
    applies: in_procedure
    value: "{'contents of lists, hashes, sets and streams': 'only keys, and the items of lists without an ID in their name, are counted'}"
  client_addresses:
    about: The master, the replicas and the other Sentinels, at the addresses that a Sentinel announces.
    value: >-
      Redis.peer_addresses(sentinel_words, 'replica-announce-ip', 'master|slave') + Redis.peer_addresses(sentinel_words, 'sentinel announce-ip', 'sentinel')

  # --- the next stop ---------------------------------------------------------------------------------------------------
  is_routine_rewrite:
    about: Whether a replica is rewriting an append-only file that is in use. Since Redis 7, the first rewrite logs to a temporary file.
    applies: info.aof_rewrites is defined and info.role == 'slave' and info.aof_current_rewrite_time_sec | int >= 5
    command: find -H {{ data_directories | map('quote') | join(' ') }} -maxdepth 2 -name 'temp-*.incr'
    as_node: true
    value: status == 0 and not answer
  stop_obstacles:
    applies: running
    function: redis.stop_obstacles
    value: answer | rejectattr('name', 'eq', 'appendonly') | list if is_routine_rewrite else answer
    if_unknown: {is_routine_rewrite: false}
  stop_duration: {applies: info.rdb_last_bgsave_time_sec | int > 1 or info.used_memory | int > 20000000, function: redis.stop_duration}
  saved_bytes:
    about: The size of the snapshot that the main process is writing, as it does during a shutdown.
    command: {file: scripts/saved_bytes.sh, with: {directories: data_directories}}
    as_node: true
  stop_progress: "[{'activity': 'save', 'done': saved_bytes | int}] if saved_bytes.isdecimal() else []"
  snapshot_waits: {function: redis.snapshot_waits}
  server_waits: {applies: not snapshot_waits, function: redis.server_waits}
  stop_waits: snapshot_waits or server_waits
  stop_sequence: >-
    'a server first finishes the running command or script, which `SCRIPT KILL` ends, and then saves its final snapshot'
  switchover_sequence: >-
    'the Sentinels need a connected replica with a priority above 0, and wait up to `failover-timeout` for its promotion'

rules:
  only-copy-in-memory:
    about: The master has neither persistence nor a synchronized replica.
    kind: data
    applies: leader and not appends and not snapshot_interval
    when: not online_replicas
    critical: true
    evidence: persistence is off (`appendonly no` and `save ""`), and no replica is online
    consequence: any stop of the master loses its data
    fix: &enable_aof >-
      on one server at a time, replicas first, run `CONFIG SET appendonly yes`. That forks the server, and needs free memory and disk
      space for a copy of its data. Wait until `INFO persistence` shows no AOF rewrite in progress or scheduled, and
      `aof_last_bgrewrite_status:ok`. Only then run `CONFIG REWRITE`. Never enable `appendonly` by a restart, because the server then
      starts empty
    refuses: [restart]

  restart-empties-cluster:
    about: >-
      A server has no persistence. That is critical on a master that its supervisor restarts before the Sentinels have replaced it,
      because the replicas then copy its empty data set.
    kind: data
    when: not appends and not snapshot_interval and priority > 0
    critical: returns_as_master
    evidence: persistence is off (`appendonly no` and `save ""`), so the server is empty after a restart
    consequence: >-
      if the master restarts before the Sentinels have replaced it, all replicas copy its empty data set and every key is lost.
      {{ 'Its supervisor restarts it that quickly after every crash' if returns_as_master else 'A quick reboot or a manual restart is enough' }}
    fix: >-
      on one server at a time, replicas first, run `CONFIG SET appendonly yes`. That forks the server, and needs free memory and disk
      space for a copy of its data. Wait until `INFO persistence` shows no AOF rewrite in progress or scheduled, and
      `aof_last_bgrewrite_status:ok`. Only then run `CONFIG REWRITE`. Never enable `appendonly` by a restart, because the server then
      starts empty. If you have to run without persistence, delay every start until a failover is complete, for example with
      `RestartSec={{ (redis_down_after + 30) | int }}`
    refuses: [quick-restart, restart-all]

  restart-rolls-back-cluster:
    about: >-
      A master has only snapshots, and its supervisor restarts it before the Sentinels have replaced it. That is critical if the
      snapshots are further apart than `max_data_loss`.
    kind: data
    applies: snapshot_interval
    when: returns_as_master
    critical: snapshot_interval > objectives.get('data_loss', snapshot_interval)
    evidence: "`appendonly` is off, snapshots are up to {{ snapshot_interval }} s apart, and {{ service }} has {{ restart_policy }}"
    consequence: after a crash, the master returns with its last snapshot. All replicas copy it, and lose the later writes too
    fix: *enable_aof
    refuses: [quick-restart]

  appendonly-not-saved:
    about: >-
      `appendonly` differs between a server and its configuration, so the next start loads a file that the server does not keep
      up to date. That is critical on a master that is restarted before the Sentinels have replaced it.
    kind: restart
    applies: next_start_is_known
    out_of_scope: &wrapper
      when: not next_start_is_known
      reason: a script starts the server, so its next command line is unknown
    when: appends != next_appends
    critical: returns_as_master and (next_appends or running_settings.save == '')
    evidence: >-
      `appendonly` is {{ 'on' if appends else 'off' }} in the running server, but {{ 'on' if next_appends else 'off' }} in {{ settings_source }}
    consequence: the server restarts with old data or none. If it is still the master, all replicas copy that
    fix: *enable_aof
    refuses: [restart]              # the undo of an interrupted drill comes before the failover

  data-path-changed:
    about: >-
      The next start would look for the data in another directory or file. That is critical on a master that is restarted before the
      Sentinels have replaced it.
    kind: restart
    applies: next_start_is_known and (appends or snapshot_interval)
    out_of_scope: *wrapper
    for_each: "['dir'] if appends else ['dir', 'dbfilename']"
    when: running_settings.get(item) != next_settings.get(item)
    critical: returns_as_master
    evidence: "`{{ item }}` is {{ next_settings[item] }} in {{ settings_source }}, but {{ running_settings[item] }} in the running server"
    consequence: the server restarts with old data or none. If it is still the master, all replicas copy that
    fix: restore the value of the running server in {{ settings_source }}. That needs no restart
    refuses: [restart]

  persistence-fails:
    about: The last snapshot, AOF write or AOF rewrite has failed. That is critical if the master refuses writes because of it.
    kind: data
    for_each: persistence_errors
    critical: leader and refuses_writes
    evidence: "{{ item }} is err"
    consequence: the files on disk are out of date. By default, a server refuses writes while it cannot save or append
    causes:
      permissions:
        when: data_paths | selectattr('exists') | rejectattr('writable') | list
        fix: >-
          keep the server running, and make its data directory writable for {{ user }}. Then run `BGSAVE`, or `BGREWRITEAOF` if a rewrite
          has failed
      full-disk:
        when: disks | selectattr('free', 'lt', memory.used) | list
        fix: keep the server running, and enlarge the file system of its data directory, which has no room for a copy of the data
    fix: keep the server running, and find the cause in its log. Common causes are a full disk, permissions and a fork that fails
    refuses: [restart]

  failover-unavailable:
    about: Too few Sentinels are running and connected to each other to authorize a failover.
    kind: placement
    when: state.no_failover and not nodes | rejectattr('state.no_failover') | list
    critical: true
    evidence: "{{ state.no_failover }}"
    consequence: if the master's host fails, no replica is promoted
    causes:
      undiscovered: &undiscovered
        when: sentinel.up == sentinel.knows and sentinel.knows < nodes | selectattr('has_sentinel') | map(attribute='machine') | unique | list | length
        fix: >-
          the Sentinels are running, but have not discovered each other. Check that each has its own `sentinel myid`, monitors the same
          master, and is permitted to use its Pub/Sub channel `__sentinel__:hello`
      quorum:
        when: sentinel.up == sentinel.knows
        fix: >-
          the quorum is {{ sentinel.quorum }}, but the Sentinel has discovered only {{ sentinel.knows - 1 }} others. Run at least three
          Sentinels, each with its own `sentinel myid`, and set a majority of them with `SENTINEL SET {{ redis_sentinel_name }} quorum
          NUMBER` on each
      disconnected:
        when: sentinel.knows <= nodes | selectattr('has_sentinel') | list | length
        fix: >-
          the Sentinels are running, but cannot connect to each other. Check the firewalls, their `bind` and `sentinel announce-ip`, and
          their passwords
    fix: >-
      start the Sentinels. If some will never return, run `SENTINEL RESET {{ redis_sentinel_name }}` on one Sentinel at a time, 30 s
      apart. Do that only while the master is up, because a reset also discards the list of replicas
    refuses: [failover]
    transient: true

  sentinel-quorum:
    about: >-
      The loss of one host or zone would leave fewer Sentinels than a failover needs: their `quorum`, and a majority of all Sentinels
      that they have ever seen. That is critical if the master is lost with them.
    kind: placement
    applies: not (state.no_failover or on_one_host)
    when: sentinel.up - (Redis.most_hosts(nodes | selectattr('has_sentinel'), 'failure_domain', 'machine') or 1) < sentinels_needed
    critical: >-
      sentinel.up - Redis.most_hosts(nodes | selectattr('has_sentinel'), 'failure_domain', 'machine',
      containing=nodes | selectattr('leader')) < sentinels_needed
    evidence: >-
      {{ sentinel.up }} of {{ sentinel.knows }} Sentinels are up, and a failover needs {{ sentinels_needed }} (quorum {{ sentinel.quorum }}).
      {{ Redis.shared_hosts(nodes | selectattr('has_sentinel'), 'declared_zone') }}
    consequence: after the loss of that host or zone, no replica can be promoted
    causes:
      quorum:
        when: sentinel.up == sentinel.knows and sentinel.quorum > sentinel.knows // 2 + 1
        fix: run `SENTINEL SET {{ redis_sentinel_name }} quorum {{ sentinel.knows // 2 + 1 }}` on every Sentinel
      absent:
        when: sentinel.up < sentinel.knows
        fix: >-
          start or reconnect the Sentinels that are down. To remove those that no longer exist, run `SENTINEL RESET {{ redis_sentinel_name
          }}` on one Sentinel at a time, 30 s apart. Do that only while the master is up, because a reset also discards the list of
          replicas
      undiscovered: *undiscovered
    fix: >-
      run at least three Sentinels on separate hosts and zones, with a majority as their quorum. Add one Sentinel at a time, 30 s apart,
      before you stop any

  replica-not-promotable:
    about: The Sentinels would not promote a replica. That is critical if no other replica is left.
    kind: role
    when: >-
      promotion_obstacle and (priority > 0 or nodes | rejectattr('leader') | rejectattr('promotion_obstacle') | list | length == 0)
    critical: affected | length >= cluster_size - 1
    evidence: "{{ promotion_obstacle }}"
    consequence: if the master fails, this server cannot replace it
    causes:
      not-a-replica: &not_a_replica
        when: promotion_obstacle == 'it is not a replica'
        fix: >-
          first copy any keys that only this server has to the master, and verify the copy. Then make it a replica with `REPLICAOF`, which
          replaces all its data, and run `CONFIG REWRITE`
      priority:
        when: priority == 0
        fix: if the server is suitable as a master, give it a `replica-priority` above 0 with `CONFIG SET`, and run `CONFIG REWRITE`
      disconnected:
        when: not replicates
        fix: restore its replication, as the finding replication-down describes
    fix: check that the server's `bind` address and password let the Sentinels connect, and that they monitor its master
    refuses:
      failover: affected | length >= cluster_size - 1
    transient: true
    follows_from: [cluster-split, peers-refused]

  promotion-command-unavailable:
    about: >-
      The Sentinels cannot run a command of the transaction that promotes a server, because of `rename-command` or their ACL user.
      That is critical if no replica is left.
    kind: role
    for_each: unknown_to_sentinels or denied_to_sentinels
    item: item | upper
    critical: not nodes | rejectattr('leader') | rejectattr('node', 'in', affected) | list
    evidence: "{{ item | upper }} is {{ 'renamed or disabled' if unknown_to_sentinels else 'not permitted for the user ' ~ sentinel_user }}"
    consequence: the server rejects the whole transaction, so the Sentinels can neither promote it nor point it to a new master
    fix: >-
      {% if unknown_to_sentinels %}for a renamed command, run `SENTINEL SET {{ redis_sentinel_name }} rename-command COMMAND NEW_NAME`
      on every Sentinel. All servers need the same name. For a disabled command, deny it to the application's users with ACLs, remove
      its `rename-command` line, and restart the servers {% else %}run
      `ACL SETUSER {{ sentinel_user | quote }} +{{ items | join(' +') | replace('config', 'config|rewrite') | replace('client', 'client|kill') }}`
      on every server. Then run `ACL SAVE` if the server has an `aclfile`, and otherwise `CONFIG REWRITE`{% endif %}
    fix_restarts: unknown_to_sentinels
    refuses: [failover]

  replication-down:
    about: A replica is not connected to the master. That is critical if no replica is.
    kind: data
    when: not replicates
    critical: affected | length >= cluster_size - 1
    evidence: the server is not replicating from the master
    consequence: the server has old data, and a failover to it loses the writes since then
    causes:
      not-a-replica: *not_a_replica
      login:
        when: replication_login_error
        fix: correct the login, as the finding replication-login describes
    fix: find the cause in the server's log. Check the connection to the master, and the master's `client-output-buffer-limit` for replicas
    refuses: [failover]
    transient: true

  replication-login:
    about: >-
      A server's `masteruser` and `masterauth` would not be accepted. The master needs them too, after a failover. That is critical if it
      affects all replicas.
    kind: role
    when: replication_login_error
    critical: nodes | rejectattr('leader') | selectattr('node', 'in', affected) | list | length == cluster_size - 1 > 0
    evidence: "{{ replication_login_error }}"
    consequence: as a replica, this server cannot synchronize. A former master does not rejoin after a failover
    causes:
      no-password:
        when: replication_login_error is search('have no password')
        fix: >-
          if `ACL LIST` shows no password for the user default on any server, run `CONFIG SET masterauth ""` and `CONFIG REWRITE`.
          Otherwise the master needs that password too. Once all its clients send it, run `ACL SETUSER default '>PASSWORD'` there.
          Then run `ACL SAVE` if the server has an `aclfile`, and otherwise `CONFIG REWRITE`
      permission:
        when: replication_login_error is search('PSYNC')
        fix: >-
          give that user `+psync +replconf +ping` with `ACL SETUSER` on every server. Then run `ACL SAVE` if the server has an `aclfile`,
          and otherwise `CONFIG REWRITE`
    fix: >-
      check with `AUTH` that the master accepts the login for replication. Then set it as `masteruser` and `masterauth` on every
      server with `CONFIG SET`, and run `CONFIG REWRITE`
    refuses: [failover, restart, partition]

  acl-users-differ:
    about: >-
      An ACL user of the master is missing or different on a replica, because Redis does not replicate users. That is critical if
      the user could not log in after a failover. Every enabled user counts as in use, because a client can connect briefly or rarely.
    kind: role
    for_each: unusable_users + other_permissions if priority > 0 else []
    item: item[0]
    critical: not promotion_obstacle and unusable_users
    evidence: the user {{ item[0] }} {{ item[1] }}
    consequence: >-
      if this server becomes the master, the clients of that user are refused
      {{- '. Such a client is connected now' if items | map('first') | intersect(connected_users) else '' }}
    causes:
      no-password:
        when: item[1] is match('has no password')
        fix: >-
          clients that read from this replica without a password first need the login `AUTH default PASSWORD`, which it already accepts.
          Then run `ACL SETUSER default '>PASSWORD'` on the replica, for each password that the user has on the master. Then run
          `ACL SAVE` if the server has an `aclfile`, and otherwise `CONFIG REWRITE`
    fix: >-
      copy the user's rules from `ACL LIST` on the master to each replica with `ACL SETUSER`. Remove a password or a permission from a
      replica only if none of its clients uses it. Then run `ACL SAVE` if the server has an `aclfile`, and otherwise `CONFIG REWRITE`.
      If no application needs the user, disable it on the master instead
    refuses: [failover]

  client-locked-out:
    extends: true
    fix: >-
      a connection stays open when its user is disabled. If the client still needs the user, run `ACL SETUSER USER on` on every server.
      Then run `ACL SAVE` if the server has an `aclfile`, and otherwise `CONFIG REWRITE`. If not, give the client other credentials and
      make it reconnect
    follows_from: [acl-users-differ]

  acl-users-not-saved:
    about: >-
      An ACL user exists only in a server's memory. That is critical if it affects all servers, or if the master is
      restarted before the Sentinels have replaced it.
    kind: restart
    applies: next_start_is_known
    out_of_scope: *wrapper
    for_each: unsaved_users
    critical: returns_as_master or affected | length == cluster_size
    evidence: the user {{ item }} is in neither the configuration nor the `aclfile`
    consequence: the next restart deletes the user, and its clients are refused
    fix: >-
      run `ACL SAVE` if the server has an `aclfile`, and otherwise `CONFIG REWRITE`. Copy the file first, because both commands
      overwrite edits that the server has not loaded
    refuses: [restart]

  configuration-not-rewritable:
    about: >-
      A server cannot rewrite its configuration file, in which the Sentinels record its role. That is critical if the server could be
      promoted, and its next start would make it a replica again.
    kind: role
    triggered_by: failover
    triggered_action: >-
      restart no server yet. First remove `replicaof` from the new master's configuration or command line, and point it to that master on
      the other servers. `raftfleet audit` prints the lasting fix
    applies: rewritten_paths is not none
    for_each: rewritten_paths or [dict(path='', writable=false)]
    item: item.path
    when: not item.writable
    critical: next_settings and next_settings.get('replicaof') and priority > 0
    evidence: "{{ item.path ~ ' is not writable for ' ~ user if item.path else 'the server was started without a configuration file' }}"
    consequence: >-
      after a failover and a restart, the server returns in its former role. If the new master returns as a replica, there is no
      master until the Sentinels correct that
    causes:
      unit:
        when: unit_access.get(item.path)
        fix: >-
          add the directory to `ReadWritePaths=` in a drop-in of the node's unit, or remove the setting that restricts it, and run
          `systemctl daemon-reload`. Then restart the node
      own-directory:
        when: item.path is search('redis|valkey|sentinel') and supervisor in ['systemd', 'commands']
        fix: make {{ item.path }} and the configuration file writable for {{ user }}. Keep a copy of the file, and run `CONFIG REWRITE`
        fix_restarts: false
    fix: >-
      {% if rewritten_paths %}make the directory writable for {{ user }} if it contains only Redis's files. That needs no restart.
      If the directory has other files, {% endif %}write the running settings to a file in a directory of its own that {{ user }} can write to, and restart
      the server with that file{% if supervisor in ['container', 'pod'] %}. Mount the directory and not the file, and give the new
      container the same data volume and no `--replicaof`{% endif %}
    fix_restarts: true

  sentinel-configuration-not-writable:
    about: >-
      A Sentinel on a server's host cannot write its configuration file or the directory of that file. That is critical if too few
      Sentinels could start again.
    kind: restart
    applies: sentinel_paths is not none
    for_each: sentinel_paths
    item: item.path
    when: not item.writable
    critical: >-
      sentinel.up - nodes | selectattr('sentinel_paths') | rejectattr('sentinel_paths.0.writable') | list | length < sentinels_needed <=
      sentinel.up
    evidence: "{{ item.path }} is not writable for {{ user }}"
    consequence: the Sentinel cannot record a failover, and it refuses to start with a read-only file
    fix: >-
      make the file and its directory writable for the Sentinel's user, and run `SENTINEL FLUSHCONFIG`. If other programs use that
      directory, as with /etc, move the file to a directory of its own instead. Then restart one Sentinel at a time, and wait until
      `SENTINEL CKQUORUM {{ redis_sentinel_name }}` counts it again
    refuses: [reboot]

  sentinel-does-not-return:
    about: >-
      A Sentinel on a server's host does not start at boot, or is not restarted after a crash. That is critical if rebooting each host in
      turn would leave too few Sentinels.
    kind: return
    applies: local_sentinel
    for_each: Redis.unit_weaknesses(local_sentinel)
    critical: sentinel.up - Redis.not_at_boot(nodes | map(attribute='local_sentinel')) < sentinels_needed <= sentinel.up
    evidence: "{{ item }}"
    consequence: the Sentinel stays down until someone starts it, and without a majority of Sentinels there is no failover
    causes:
      boot:
        when: item is search('at boot$')
        fix: run `systemctl enable {{ local_sentinel.unit }}`. The unit has to be unmasked, and needs `WantedBy=multi-user.target`
      crash:
        when: local_sentinel.unit
        fix: set `Restart=always` in a drop-in of {{ local_sentinel.unit }}, and run `systemctl daemon-reload`
    fix: >-
      move one Sentinel at a time, with its configuration file, into an enabled unit with `Restart=always`. Wait until `SENTINEL CKQUORUM
      {{ redis_sentinel_name }}` counts it again

  sentinel-monitors-loopback:
    about: >-
      A Sentinel monitors the master at a loopback address, as in the packaged configuration. That is critical if it affects the Sentinels
      of most hosts.
    kind: setting
    when: sentinel.master is match('127[.]|::1$|localhost$') and address is not match('127[.]|::1$|localhost$')
    critical: nodes | map(attribute='machine') | unique | length > 1 and 2 * affected | length > cluster_size
    evidence: the Sentinel monitors {{ redis_sentinel_name }} at {{ sentinel.master }}
    consequence: clients on other hosts are directed to themselves{{ '' if on_one_host else ', and the Sentinels cannot agree that the master is down' }}
    fix: >-
      while the master is up, stop one Sentinel at a time, write the current master's network address to its `sentinel monitor` line,
      and start it. Wait until `SENTINEL REPLICAS {{ redis_sentinel_name }}` lists the replicas. Never give a replica's address,
      because the Sentinels would then start a failover. When all have the new address, run
      `SENTINEL RESET {{ redis_sentinel_name }}` on one Sentinel at a time, 30 s apart. Otherwise a Sentinel can keep counting itself
      as a peer at the loopback address
    refuses:
      failover: nodes | map(attribute='machine') | unique | length > 1

  maxmemory:
    about: >-
      A server that does not evict keys uses more than 90% of `maxmemory`. A replica ignores that limit until it is promoted, so
      the finding is critical if a replica has already exceeded it.
    kind: headroom
    when: memory.limit and memory.policy == 'noeviction' and memory.used > 0.9 * memory.limit
    critical: memory.used > memory.limit and not promotion_obstacle
    evidence: "{{ memory.used | human_readable }} are in use, and `maxmemory` is {{ memory.limit | human_readable }}"
    consequence: as the master, the server refuses writes at that limit
    fix: >-
      check that each host has about twice the new limit as memory, for forks. Then run `CONFIG SET maxmemory BYTES` and
      `CONFIG REWRITE` on every server, replicas first. Use the same value everywhere, well above the memory in use, and lower no
      server's limit
    refuses:
      failover: memory.used > memory.limit

  replica-would-evict:
    about: >-
      A replica uses more than its `maxmemory`, and the master does not evict under the same limit. A replica ignores its limit until
      it is promoted. That is critical if it can be promoted.
    kind: role
    when: not leader and Redis.evicts_when_promoted(memory, nodes | selectattr('leader') | selectattr('memory'))
    critical: not promotion_obstacle
    evidence: >-
      {{ memory.used | human_readable }} are in use, but `maxmemory` is {{ memory.limit | human_readable }} with the policy
      {{ memory.policy }}
    consequence: once promoted, it evicts keys that the master keeps, and the other servers delete them too
    fix: >-
      check that the replica's host has about twice the memory in use, for forks. Then give the replica the master's `maxmemory` and
      `maxmemory-policy` with `CONFIG SET`, and run `CONFIG REWRITE`. Do not lower the master's limit
    refuses:
      failover: not promotion_obstacle

  host-memory:
    about: A server uses more than half of its host's memory.
    kind: headroom
    out_of_scope:
      when: not memory.host
      reason: the server does not report the memory of its host
    when: memory.host and memory.resident > memory.host / 2
    evidence: "the server uses {{ memory.resident | human_readable }} of the host's {{ memory.host | human_readable }}"
    consequence: >-
      a snapshot or a full resynchronization forks the server, which can double its memory under writes. The fork then fails,
      or the kernel kills the server
    fix: >-
      set the sysctl `vm.overcommit_memory` to 1, which applies to all processes of the host, and add memory. Do not lower `maxmemory`
      below the memory in use, because the server then evicts keys or refuses writes

  # --- the fixes of general rules ----------------------------------------------------------------------------------------
  node-down:
    extends: true
    fix: >-
      find the cause in the server's log. If it was the master, start it only after the Sentinels have promoted a replica, because the
      replicas would otherwise copy the data that it loads from disk. If all servers are down, back up their data directories, and
      start the last master first

  not-started-at-boot:
    extends: true
    fix: >-
      first check that `INFO persistence` shows `aof_enabled:1` on every server, and that its configuration has `appendonly yes`.
      Otherwise a quick reboot of the master makes all replicas copy its old or empty data set. If you have to enable it, use
      `CONFIG SET`, never a restart. Then {% if boot_unit %}run `systemctl enable {{ boot_unit }}`. The unit has to be unmasked, and
      needs `WantedBy=multi-user.target`{% elif boot_state == 'no unit or container' %}install and enable a unit that runs the
      server with the same user and file, and with `--daemonize no`. Save its running settings with `CONFIG REWRITE`, and stop the process
      before you start the unit. If the inventory has `raft_commands`, replace it with `raft_service`{% else %}give the container the
      restart policy `always` with the engine's `update --restart`{% endif %}

  not-restarted-after-crash:
    extends: true
    fix: >-
      {% if nodes | selectattr('appends') | rejectattr('next_appends', 'false') | list | length < cluster_size %}do not enable
      automatic restarts yet. If a master without an append-only file returns before a failover, all replicas copy its old or empty
      data set. Enable that file first, and repeat the audit: on one server at a time, replicas first, run
      `CONFIG SET appendonly yes`. That forks the server, and needs free memory and disk space for a copy of its data. Wait until
      `INFO persistence` shows no AOF rewrite in progress or scheduled, and `aof_last_bgrewrite_status:ok`. Only then run
      `CONFIG REWRITE`. Never enable `appendonly` by a restart, because the server then starts empty
      {% elif restart_policy is match('Restart=') %}set `Restart=on-failure` in a drop-in of {{ service }}, and run
      `systemctl daemon-reload` {% elif restart_policy is search('ExitStatus=') %}remove that value from
      `{{ restart_policy.split('=')[0] }}=`, and run `systemctl daemon-reload` {% elif restart_policy == 'no unit or container' %}run the
      server in a unit that has `Restart=on-failure`, with the same user and file, and with `--daemonize no`. Stop the process before you
      start the unit {% else %}change the restart policy of {{ service }} to
      always restart{% endif %}
    fix_restarts: supervisor != 'systemd' and appends

  pending-changes:
    extends: true
    out_of_scope: *wrapper
    fix: >-
      this fix needs no restart. Copy {{ settings_source }}, and
      run `CONFIG REWRITE` to replace its values with the running values. Correct read-only files, included files and command-line
      options by hand. Then apply any intended change with `CONFIG SET`, replicas first, and save it in the same way. Leave
      `replicaof` to the Sentinels. A lower `maxmemory` evicts keys or refuses writes, another `maxmemory-policy` can evict keys, and
      `min-replicas-to-write` has to stay below the number of replicas
    fix_restarts: false
    refuses:
      restart: items | select('match', '(requirepass|master(auth|user)|maxmemory(-policy)?|databases|port|bind|protected-mode|min-replicas-to-write)$') | list
      quick-restart: &changes_data items | intersect(['save', 'replicaof'])
      restart-all: *changes_data

  settings-differ:
    extends: true
    fix: >-
      give all servers the same value with `CONFIG SET`, on one server at a time and replicas first, and run `CONFIG REWRITE`. For the
      Sentinels, use `SENTINEL SET`. Choose the value that keeps more data. A lower `maxmemory` evicts keys or refuses writes, another
      `maxmemory-policy` can evict keys, and `min-replicas-to-write` has to stay below the number of replicas. After enabling
      `appendonly`, wait for the AOF rewrite before you save the
      setting{% if items | selectattr('name', 'in', ['databases', 'modules']) | list %}. `databases` and modules need a restart. Only
      add to them, because a server cannot load data for a missing database or module{% endif %}
    fix_restarts: items | selectattr('name', 'in', ['databases', 'modules']) | list

  start-conflicts-with-state:
    extends: true
    out_of_scope: *wrapper
    fix: >-
      keep the server running, and correct its configuration. Replace a damaged append-only file with `BGREWRITEAOF`, which needs disk
      space for a full copy of the data, and memory for the writes that arrive meanwhile

  invalid-configuration:
    extends: true
    out_of_scope:
      when: config_error is none
      reason: the check needs Redis 7 or later, and a server that no script starts

  replicas-differ:
    extends: true
    fix: >-
      {{ Replicas.precautions(items, keeps_quorum) }} {% if Replicas.can_replace(items, keeps_quorum) %}
      stop that server, and wait until the Sentinels report another server as master. Rename its snapshot and its append-only files.
      Set `replicaof` to that master and `replica-read-only yes` in its configuration, and start it. It then gets a full
      synchronization. Repeat the audit{% endif %}

  cluster-split:
    extends: true
    fix: >-
      {{ Replicas.split_precautions() }} make its Sentinel monitor the chosen master, and run `REPLICAOF HOST PORT` and `CONFIG REWRITE`
      on the server. That replaces its data
