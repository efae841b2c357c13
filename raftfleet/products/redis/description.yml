# Redis or Valkey with Sentinels, which run on the servers' hosts or on separate hosts. The keys are documented in
# docs/reference/description-keys.md.
about: Redis or Valkey with Sentinel
driver: redis
secret_variables: [redis_password, redis_sentinel_password]

# The defaults are those of Redis. All times are in seconds, even if Redis configures them in milliseconds.
variables:
  # The port of the servers.
  redis_port: 6379
  # The value of `tls-port`, if the servers also have a plain port. Applications are observed on both.
  redis_tls_port: 0
  # The servers' password, or empty if none is required.
  redis_password: ""
  # The ACL user, or empty for the default user.
  redis_user: ""
  # The port of the Sentinels.
  redis_sentinel_port: 26379
  # The Sentinels' password, or empty if none is required.
  redis_sentinel_password: ""
  # The Sentinels' ACL user, or empty for the default user.
  redis_sentinel_user: ""
  # The master's name in the Sentinel configuration.
  redis_sentinel_name: mymaster
  # The Sentinels' addresses, if they run on separate hosts.
  redis_sentinels: []
  # Sentinel's `down-after-milliseconds`, in seconds.
  redis_down_after: 30
  # Sentinel's `failover-timeout`, in seconds.
  redis_failover_timeout: 180
  # The value of `min-replicas-to-write`.
  redis_min_replicas: 0
  # The value of `min-replicas-max-lag`, in seconds.
  redis_max_lag: 10
  # The seconds that a stopping server waits for its replicas.
  redis_shutdown_timeout: 10
  # The seconds that the last snapshot took. A stopping server saves again.
  redis_save_time: 0
  # The number of masters that the Sentinels monitor.
  redis_masters: 1
  # The path or glob of the server's log files.
  redis_logs: /var/log/redis/redis-server*.log
  # The data directory. If it is empty, it is read from the server.
  redis_data_dir: ""
  # The fsync policy of the append-only file, or `never` if there is no such file.
  redis_appendfsync: never

ports: {redis: "{{ redis_port }}"}
beside: {sentinel: "{{ redis_sentinel_port }}"}
programs: [redis-server, valkey-server, redis6-server]    # Amazon Linux has the last name
data: "{{ redis_data_dir }}"

discovery:
  values:
    title: (arguments | select('match', '[^/]*:\d+$') | list)[0]      # the process title, such as *:6379
    plain: options.port | default(config.port) | default(6379) | int
    port: title.rpartition(':')[2] | int if title is defined else plain or config['tls-port'] | int
    first: started_with[1:2] | reject('match', '-') | list if started_with[0] | default('') is search('(redis6?|valkey)-(server|sentinel)$') else []
  files: (arguments | select('search', '[.]conf$') | list or first) + text | regex_findall('(?m)^\s*include\s+"?([^"\s]+)')
  redis_port: port
  redis_tls_port: config['tls-port'] | int or none if plain else none
  tls:
    ports: "['redis'] if not plain else []"
    ca: config['tls-ca-cert-file']
    certificate: config['tls-cert-file']
    client_certificate: >-
      config['tls-client-cert-file'] | default(config['tls-cert-file'])
      if config['tls-auth-clients'] | default('yes') | lower == 'yes' else none
    client_key: config['tls-client-key-file'] | default(config['tls-key-file'])
  unsupported:
    this server is part of a Redis Cluster (`cluster-enabled yes`), which raftfleet does not support:
      when: >-
        '[cluster]' in arguments or options['cluster-enabled'] | default(config['cluster-enabled']) | lower == 'yes'
      hint: the system `redis` drills one master with its replicas and Sentinels, but not the shards of a Redis Cluster

ways:
  redis: &server
    tcp: redis
    until: '\r\n$'
    quotes: backslash
    login: "{% if redis_user or redis_password %}AUTH {{ redis_user }} {{ redis_password | to_json(ensure_ascii=false) }}{% endif %}"
    denied:                         # responses that deny access, each with a hint
      ^-NOAUTH|^-WRONGPASS:
        cause: login
        missing: not redis_password
        hint: "{{ 'redis_password (or redis_user) is wrong' if redis_password else 'set redis_password, and redis_user for an ACL user' }}"
      ^-(MOVED|CLUSTERDOWN): {cause: unsupported, hint: "this server is part of a Redis Cluster, which raftfleet does not support"}
      ^-DENIED:
        cause: policy
        hint: >-
          in protected mode, Redis also refuses its Sentinels and replicas on other hosts. To read it through its loopback address, set
          `api_via: ssh`
        peers: >-
          lift the server's protected mode. If a firewall admits only trusted hosts, run `CONFIG SET protected-mode no` and
          `CONFIG REWRITE` on its own host. Otherwise give the default user a password. Plan an interruption for that, because all
          clients need the password at the same time, as do all servers (`masterauth`) and all Sentinels (`auth-pass`)
      ^-ERR max number of clients: {cause: policy, hint: "close unused connections, or raise `maxclients`"}
      ^-NOPERM: "the user needs +info +config|get +get +set +del and ~raftfleet-*: ACL SETUSER"
  redis_long:                       # for responses that can arrive in parts; each query must end with PING
    <<: *server
    until: '(?m)^[-+].*\r\n$'
  redis_keyspace:                   # for a pipeline that ends with INFO keyspace; its other commands can fail
    <<: *server
    until: '# Keyspace\r\n(db.*\n)*\r\n$'
    login_until: '\r\n$'
  sentinel:
    tcp: sentinel
    hosts: redis_sentinels
    until: '(?m)^[-+].*\r\n$'       # a query with a multi-line response must end with PING
    login: >-
      {% if redis_sentinel_user or redis_sentinel_password %}AUTH
      {{ redis_sentinel_user }} {{ redis_sentinel_password | to_json(ensure_ascii=false) }}{% endif %}
    denied:
      ^-NOAUTH|^-WRONGPASS:
        cause: login
        missing: not (redis_sentinel_user or redis_sentinel_password)
        hint: >-
          {{ 'redis_sentinel_user or redis_sentinel_password is wrong, or the user is disabled' if redis_sentinel_user
          else 'set redis_sentinel_user if the Sentinels have an ACL user; otherwise check redis_sentinel_password' if redis_sentinel_password
          else 'set redis_sentinel_password, and redis_sentinel_user for an ACL user' }}
      ^-DENIED:
        cause: policy
        hint: "in protected mode, a Sentinel also refuses its peers on other hosts. To read it through its loopback address, set `api_via: ssh`"
        peers: >-
          lift the Sentinel's protected mode. Give all Sentinels the same `requirepass`, and configure it in their clients first. Or, if a
          firewall admits only trusted hosts, set `protected-mode no`. Edit the file of one stopped Sentinel at a time, and start it again
      ^-NOPERM: "the Sentinels' user needs +sentinel +info +ping: ACL SETUSER"
      ^-ERR No such master: "set `redis_sentinel_name` to a name from `redis-cli -p {{ redis_sentinel_port }} info sentinel`"

version: {ask: {redis: INFO server}, value: fields.valkey_version | default(fields.redis_version)}

# Variables that the inventory does not set are read from the servers and Sentinels.
settings:
  required: [redis_min_replicas, redis_max_lag, redis_appendfsync]
  ask: {redis: CONFIG GET min-replicas-*}
  also:
    sentinel: {sentinel: "SENTINEL MASTER {{ redis_sentinel_name }}\r\nINFO sentinel\r\nPING"}
    replication: {redis: INFO replication}
    shutdown: {redis: CONFIG GET shutdown-timeout}
    saving: {redis: INFO persistence}
    log: {redis: CONFIG GET logfile}
    dir: {redis: CONFIG GET dir}
    appends: {redis: CONFIG GET append*}
  redis_min_replicas: answer.partition('min-replicas-to-write')[2].split()[1] | int
  redis_max_lag: answer.partition('min-replicas-max-lag')[2].split()[1] | int
  redis_shutdown_timeout: >-        # Redis 6 does not wait
    0 if shutdown.answer == '*0' else shutdown.answer.split()[4] | int if shutdown.answer is match('[*]2') else none
  redis_save_time: "[saving.fields.rdb_last_bgsave_time_sec | int, 0] | max"
  redis_logs: >-
    'output' if log.answer is search('logfile\s+[$](0|\d+\s+/dev/)')
    else [dir.answer.splitlines()[4] | default(''), log.answer.splitlines()[4]] | path_join if log.answer is match('[*]') else none
  redis_data_dir: dir.answer.splitlines()[4]
  # The settings come in random order, and the file names among them begin with "appendonly" too.
  redis_appendfsync: >-
    appends.answer.partition('\nappendfsync\r')[2].split()[1]
    if appends.answer.partition('\nappendonly\r')[2].split()[1] == 'yes' else 'never'
  # The Sentinels' name for the master that this server is or follows, or else their only master.
  redis_sentinel_name: >-
    (sentinel.answer | regex_findall('name=([\w.-]+),status=\w+,address=(?:'
    ~ ([replication.fields.master_host] if replication.fields.role == 'slave' else addresses) | map('regex_escape') | join('|')
    ~ '):' ~ replication.fields.master_port | default(redis_port) ~ ',')
    + (sentinel.answer | regex_findall('name=([\w.-]+),status=') if 'sentinel_masters:1\r' in sentinel.answer else []))[0]
  redis_masters: sentinel.answer.partition('sentinel_masters:')[2].split()[0] | int
  redis_down_after: (sentinel.answer.partition('down-after-milliseconds')[2].split()[1] | int) / 1000
  redis_failover_timeout: (sentinel.answer.partition('failover-timeout')[2].split()[1] | int) / 1000

# A promoted server counts as leader once its Sentinel directs clients to it, and the term is the epoch of that
# decision. While no Sentinel responds, the server's own role counts, because it cannot be demoted.
status:
  ask: {redis: INFO replication}
  also:
    sentinel:
      sentinel: "SENTINEL GET-MASTER-ADDR-BY-NAME {{ redis_sentinel_name }}\r\n\
        SENTINEL REPLICAS {{ redis_sentinel_name }}\r\nSENTINEL MASTER {{ redis_sentinel_name }}\r\nPING"
    quorum: {sentinel: "SENTINEL CKQUORUM {{ redis_sentinel_name }}"}
  values:
    chosen: >-
      sentinel.answer is undefined or sentinel.answer is match('-(NOAUTH|WRONGPASS|NOPERM|DENIED)')
      or node_id in node_ids([sentinel.answer.split()[2:5:2] | join(':')])
  leader: fields.role == 'master' and chosen
  term: sentinel.answer.partition('config-epoch')[2].split()[1]
  # A replaced master that has come back advances its own offset until it is demoted, so that offset is ignored.
  position: fields.master_repl_offset if fields.role == 'slave' or chosen else none
  history: fields.master_replid   # a restarted master gets a new id, and its offset restarts at 0
  follows: fields.master_host ~ ':' ~ fields.master_port
  # Sentinels discover replicas every 10 s and promote only known replicas. A replica that is down has additional flags.
  sees: sentinel.answer | regex_findall('name\s+\S+\s+(\S+)[^*]+flags\s+\S+\s+slave\s')
  no_failover: >-
    'no Sentinel answers: start them' if sentinel.answer is undefined
    else 'too few Sentinels are up and connected (' ~ quorum.answer.split()[1] ~ ')' if quorum.answer is match('-NOQUORUM')
    else none
  # Sentinels do not promote a replica that was disconnected from the master long before the failover.
  cannot_lead: >-
    'its replica-priority is 0: give it another' if fields.slave_priority | default('') == '0'
    else 'it lost its leader ' ~ fields.master_link_down_since_seconds ~ ' s ago: see its log'
    if fields.master_link_down_since_seconds | default(0) | int > 10 * redis_down_after
    and 's_down' not in sentinel.answer | regex_findall('flags\s+\S+\s+(\S+)') | last
    else none

# During a full resynchronization, the replica's offset does not move, and a diskless one leaves no trace in its files.
progress:
  ask: {redis_long: "INFO replication\r\nINFO persistence\r\nPING"}
  activities:
    snapshot:                       # on the master, while a replica waits for it
      when: answer is search('state=wait_bgsave') and fields.rdb_bgsave_in_progress == '1'
      done: fields.current_save_keys_processed
      total: fields.current_save_keys_total
      unit: keys
    state transfer:                 # Valkey 9.1 resets the counter while it loads the snapshot
      when: fields.master_sync_in_progress == '1' and fields.master_sync_read_bytes != '0'
      done: fields.master_sync_read_bytes
      total: fields.master_sync_total_bytes
    loading of the snapshot: &loading
      when: fields.master_sync_in_progress == '1'
      done: fields.loading_loaded_bytes
      total: fields.loading_total_bytes
    loading of local data:
      <<: *loading
      when: fields.master_sync_in_progress | default('0') == '0'

votes:
  chosen_by: watchers               # the Sentinels
  hosts: redis_sentinels
  replicas: redis_min_replicas
  store:                            # `raftfleet init` finds the Sentinels among a server's clients
    ask: {redis: CLIENT LIST}
    redis-sentinel: answer | regex_findall('\saddr=\[?([^\s\]]+)\]?:\d+ .* name=sentinel-\w+-cmd ') | unique

writes:
  write:
    ask: {redis: "SET {{ key }} {{ value }}"}
    acknowledged: answer == '+OK'
    refused: answer is match('-')   # READONLY, NOREPLICAS and all other errors of SET
  read:
    ask: {redis: "GET {{ key }}"}
    value: answer | regex_replace('^\$\d+\r\n', '') if answer is match('\$') else none    # -LOADING, -MASTERDOWN
    missing: answer == '$-1'
  read_many:                        # MGET would need another permission
    ask: {redis_keyspace: "{% for key in keys %}GET {{ key }}\r\n{% endfor %}INFO keyspace"}
    values: dict(keys | zip(answer | regex_findall('(?m)^(?:\$-1|-.*|\$\d+\r\n(.*))\r$')) | selectattr(1))
  remove:
    ask: {redis: "DEL {{ key }}"}
    acknowledged: answer is match(':')
    refused: answer is match('-')
  remove_many:
    ask: {redis: "DEL {{ keys | join(' ') }}"}
    acknowledged: answer is match(':')
    refused: answer is match('-')
  harmless: {redis: "SET {{ key }} 0 XX"}    # XX sets only an existing key, but permissions are still checked
  may_lose:
    why: >-
      'Redis acknowledges a write before its replicas have it' if redis_min_replicas
      else 'min-replicas-to-write is 0, so a leader acknowledges writes that no replica has'
    seconds: redis_max_lag + 2 if redis_min_replicas else none
    remedy: "'let clients confirm their writes with `WAIT`, because no setting of the server prevents it'"
    stale_remedy: >-
      'let clients confirm their writes with `WAIT`. `min-replicas-max-lag` only limits the loss' if redis_min_replicas
      else 'set `min-replicas-to-write 1` on every server (only with three or more servers)'
    restarts_as_leader: not redis_min_replicas    # without replicas, a restarted master otherwise refuses writes
  may_forget:
    why: >-
      '' if redis_appendfsync == 'always'
      else 'without appendonly, Redis has only its last snapshot' if redis_appendfsync == 'never'
      else 'appendfsync is ' ~ redis_appendfsync ~ '; with always nothing is lost'
    seconds: 2 if redis_appendfsync == 'everysec' else none

# A restarted master resumes its role, and its replicas resynchronize from the files that it has loaded.
restart_guard:
  ask: {redis_long: "INFO server\r\nINFO persistence\r\nINFO replication\r\nPING"}
  also:
    save: {redis: CONFIG GET save}
    fsync: {redis: CONFIG GET appendfsync}
  survives_stop: fields.aof_enabled == '1' or save.answer is search('save\s+\$[1-9]')
  survives_kill: >-        # the first append-only file exists only after a rewrite
    fields.aof_enabled == '1' and fields.aof_last_write_status == 'ok' and fields.aof_rewrite_in_progress == fields.aof_rewrite_scheduled == '0'
  survives_power_loss: fields.aof_enabled == '1' and fields.aof_rewrite_in_progress == '0' and 'always' in fsync.answer
  # A replica that has never been connected reports -1, or the Unix time in Redis 6.
  has_leaders_data: 0 <= fields.master_link_down_since_seconds | default(0) | int <= fields.uptime_in_seconds | int
  leader: {sentinel: "SENTINEL GET-MASTER-ADDR-BY-NAME {{ redis_sentinel_name }}\r\nPING"}
  leader_pattern: '^[*]2(\r\n.+){4}'
  failover: {sentinel: "SENTINEL FAILOVER {{ redis_sentinel_name }}"}
  hint: >-
    find the cause in the Sentinels' logs, fix it, and run `raftfleet heal`. Do not start the server as it is. To recover without the
    Sentinels if `appendonly` is off, run `SAVE` on the replica with the highest `master_repl_offset`. Replace the stopped server's
    `dump.rdb` with that file, keep its owner, and then start the server with your own tools

# Sentinel promotes a replica without stopping the master's writes first. The writes that the old master acknowledges
# until it is demoted are lost.
switchover:
  name: SENTINEL FAILOVER
  also:
    access: {sentinel: SENTINEL FAILOVER raftfleet-nothing}    # no master has this name
  unavailable: "'the Sentinels deny SENTINEL FAILOVER: ' ~ access.answer if access.answer is match('-NO(PERM|AUTH)') else none"
  ask: {sentinel: "SENTINEL FAILOVER {{ redis_sentinel_name }}"}
  acknowledged: answer == '+OK'
  refused: answer is match('-')
  may_lose: true

# Each command runs only if the server already keeps that file. A new dump.rdb would stay behind, and would be loaded at
# the next start. The `access` queries test the permissions without any effect. A user who is denied ACL DRYRUN is assumed
# not to be an administrator.
maintenance:
  bgsave:
    also:
      save: {redis: CONFIG GET save}
      access: {redis: BGSAVE raftfleet-nothing}
      before: {redis: INFO persistence}
      memory: {redis: INFO memory}
    disk_space: memory.fields.used_memory       # by default, a server whose save has failed refuses all writes
    risk: &large_fork >-
      'the server uses more than 1 GB of memory, so its fork can stall it or exhaust the memory of its host'
      if memory.fields.used_memory | int > 10 ** 9 else none
    unavailable: >-
      'the server does not permit BGSAVE' if access.answer is match('-NOPERM|-ERR unknown command')
      else 'the server keeps no RDB snapshots (`save` is empty)' if save.answer is not search('save\s+\$[1-9]') else none
    ask: {redis: BGSAVE SCHEDULE}
    acknowledged: answer is match('[+]Background saving|-ERR Background save already')
    refused: answer is match('-')
    confirm:                        # Redis 7 added the counters rdb_saves and aof_rewrites
      ask: {redis: INFO persistence}
      done: >-
        fields.rdb_bgsave_in_progress == '0'
        and (before.fields.rdb_bgsave_in_progress == '1' or fields.rdb_saves | default(1) != before.fields.rdb_saves | default(0))
      failed: "'rdb_last_bgsave_status is err' if fields.rdb_bgsave_in_progress == '0' and fields.rdb_last_bgsave_status != 'ok' else none"
  bgrewriteaof:
    also:
      access: {redis: "ACL DRYRUN {{ redis_user or 'default' }} BGREWRITEAOF"}
      before: {redis: INFO persistence}
      memory: {redis: INFO memory}
    disk_space: memory.fields.used_memory
    risk: *large_fork
    unavailable: >-
      'the server keeps no append-only file (`appendonly no`)' if before.fields.aof_enabled != '1'
      else 'the server does not permit BGREWRITEAOF'
      if access.answer is search('no permissions|not found') else none
    ask: {redis: BGREWRITEAOF}
    acknowledged: answer is match('[+]Background append|-ERR Background append only file rewriting already')
    refused: answer is match('-')
    confirm:
      ask: {redis: INFO persistence}
      done: >-
        fields.aof_rewrite_in_progress == fields.aof_rewrite_scheduled == '0'
        and (before.fields.aof_rewrite_in_progress == '1' or fields.aof_rewrites | default(1) != before.fields.aof_rewrites | default(0))
      failed: "'aof_last_bgrewrite_status is err' if fields.aof_rewrite_in_progress == '0' and fields.aof_last_bgrewrite_status != 'ok' else none"

clients:
  other_ports: "[redis_tls_port]"
  # The statistics include the commands in scripts and transactions, but no expirations. Listing the write commands would need
  # another permission, so they are recognized by their verbs, also in modules. Blocking pops count their timeouts, and are left out.
  writes:
    ask: {redis_keyspace: "INFO replication\r\nINFO commandstats\r\nINFO keyspace"}
    counts: >-
      {} if fields.role != 'master' else dict(
      answer | regex_findall('cmdstat_(\S+):calls=')
      | zip(answer | replace('failed_calls=', 'failed_calls=-') | regex_findall(':calls=(\d+)(?:.*failed_calls=(-\d+))?')
      | map('map', 'int') | map('sum'))
      | rejectattr(0, 'search', '(?i)^b[lrz]|^reset$|time$|_ro$|[|]')
      | selectattr(0, 'search', '(?i)set|add|del|incr|decr|push|pop|rem|trim|append|insert|merge|move|store|expire|persist|rename|copy'
      ~ '|unlink|flush|swap|migrate|claim|ack$|getex|^bit(op|field)|multby|toggle|clear|forget'))
    own: [set]
  sessions:                         # the flags S and M mark a replica and a master
    ask: {redis_long: "CLIENT LIST\r\nINFO commandstats\r\nPING"}
    line: >-
      ^id=\d+ addr=\[?(?P<address>[^\s\]]+)\]?:\d+ (?P<internal>.*\bname=sentinel-\w+-|.*\bflags=\w*[SM])?.*?
      cmd=(?P<command>\S+)(?: user=(?P<login>\S+))?
    rejected_commands: answer | regex_findall('cmdstat_(\S+?):.*(?:rejected|failed)_calls=[1-9]')
  counters:                         # Redis 6.2 added them
    ask: {redis: INFO errorstats}
    read_only:
      READONLY You can't write against a read only replica: >-
        (fields.errorstat_READONLY | default('count=0'))[6:] if 'Errorstats' in answer else none
    access:
      WRONGPASS invalid username-password pair or user is disabled: (fields.errorstat_WRONGPASS | default('count=0'))[6:]
      NOAUTH Authentication required: (fields.errorstat_NOAUTH | default('count=0'))[6:]
      NOPERM: (fields.errorstat_NOPERM | default('count=0'))[6:]
  move_back: >-                     # Sentinels read the priorities every 10 s
    run `CONFIG SET replica-priority 1` on it, wait 10 s, run `SENTINEL FAILOVER {{ redis_sentinel_name }}` on a Sentinel,
    and restore the priority

logs:
  files: ["{{ redis_logs }}"]
  line: '^\d+:[A-Z] (?P<time>\d+ \w+ \d+ \S+|\S+) (?P<level>[-.*#]) (?P<message>.*)'
  time: "%d %b %Y %H:%M:%S.%f"
  other_formats: true               # Valkey's `log-format` and `log-timestamp-format`
  zone: host
  # Redis marks all important lines with #, not only errors. With `loglevel warning` it logs nothing else, so such a log
  # counts as silent.
  levels: {".": DEBUG, "-": DEBUG, "*": INFO, "#": DEBUG, verbose: DEBUG, warning: DEBUG}
  markers:
    shutdown_requested: User requested shutdown
    terminating: ready to exit
    recovering: DB loaded from
    joining: Creating AOF base file
    snapshot_receiving: Full resync from          # Valkey logs "primary" in place of "master"
    snapshot_received: "<-> REPLICA sync: Finished"
  problems: [(REDIS|VALKEY) BUG REPORT, "Can't save in background", Bad file format, Out Of Memory, MISCONF]

stop: {signal: TERM, usually: redis_shutdown_timeout + 2 * redis_save_time + 5}

# From sentinel.c: a Sentinel sends a PING every second, and considers a server down after down-after-milliseconds
# without a response. The vote and the promotion take a few timer ticks of up to 0.1 s each. The Sentinels check once
# per second whether the promotion has happened. The elected Sentinel announces the result immediately, but the
# promotion closes the connections that carry the announcement. The other Sentinels then receive it when it is repeated
# 2 s later.
failover:
  from: redis_down_after
  to: redis_down_after + 4
  silent: {from: redis_down_after, to: redis_down_after + 5.2}
  again: 2 * redis_failover_timeout + 1
  shares_terms: redis_masters > 1

# Recommended changes of settings. docs/reference/description-keys.md documents the keys.
recommendations:
  down-after:
    setting: down-after-milliseconds
    current: redis_down_after * 1000
    when: redis_down_after > 5
    proposed: "5000"
    symptom: {figure: failover, over: 10}
    trade_off: >-
      a master that is blocked for 5 s, for example by a slow command, is then replaced. A replica that has been
      disconnected for more than 50 s is no longer promoted
    how: run `SENTINEL SET {{ redis_sentinel_name | default('NAME') }} down-after-milliseconds 5000` on every Sentinel
  min-replicas:
    setting: min-replicas-to-write
    current: redis_min_replicas
    when: redis_min_replicas == 0
    requires:
      the master keeps a replica while one server is down: cluster_size >= 3
      "`min-replicas-max-lag` is not 0, which disables the setting": redis_max_lag > 0
    proposed: "1"
    symptom: {figure: data_loss, over: 1, after: [partition, partition-in, partition-out]}
    risk: a partitioned master keeps acknowledging writes, and all of them are lost when it rejoins
    trade_off: a master without a connected replica refuses writes, also after a failover until a replica has synchronized
    how: >-
      check that `INFO replication` on the master shows at least two replicas as `online`. Then run
      `CONFIG SET min-replicas-to-write 1` and `CONFIG REWRITE` on every server, replicas first
  max-lag:
    setting: min-replicas-max-lag
    current: redis_max_lag
    when: redis_min_replicas > 0 and redis_max_lag > 3
    proposed: "3"
    symptom: {figure: data_loss, over: 5, after: [partition, partition-in, partition-out]}
    trade_off: the master refuses writes whenever all replicas stall for more than 3 s
    how: >-
      check that `INFO replication` on the master shows a `lag` of 0 or 1 for all replicas. Then run
      `CONFIG SET min-replicas-max-lag 3` and `CONFIG REWRITE` on every server, replicas first
  appendonly:
    setting: appendonly
    current: "'no' if redis_appendfsync == 'never' else 'yes'"
    when: redis_appendfsync == 'never'
    proposed: "yes"
    symptom: {figure: data_loss, over: 0, after: [power-off-all]}
    trade_off: every write also goes to the disk, and restarts take longer
    how: >-
      on one server at a time, replicas first, run `CONFIG SET appendonly yes`. That forks the server, and needs free memory and disk
      space for a copy of its data. Wait until `INFO persistence` shows no AOF rewrite in progress or scheduled, and
      `aof_last_bgrewrite_status:ok`. Only then run `CONFIG REWRITE`. Never enable `appendonly` by a restart, because the server then
      starts empty
  appendfsync:
    setting: appendfsync
    current: redis_appendfsync
    when: redis_appendfsync in ['everysec', 'no']
    proposed: always
    symptom: {figure: data_loss, over: 0, after: [power-off-all]}
    trade_off: every write waits for an fsync, which lowers the throughput
    how: >-
      run `CONFIG SET appendfsync always` and `CONFIG REWRITE` on one server at a time, replicas first. Do not continue if a replica
      falls behind. Keep `no-appendfsync-on-rewrite` off
