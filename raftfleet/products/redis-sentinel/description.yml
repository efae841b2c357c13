# Redis Sentinels as a separate cluster, so that a drill of the Redis servers can stop them.
about: the Sentinels that choose the leader of Redis
secret_variables: [redis_sentinel_password]

variables:
  # The port of the Sentinels.
  redis_sentinel_port: 26379
  # The Sentinels' password, or empty if none is required.
  redis_sentinel_password: ""
  # The Sentinels' ACL user, or empty for the default user.
  redis_sentinel_user: ""
  # The master's name in the Sentinel configuration.
  redis_sentinel_name: mymaster
  # The path or glob of a Sentinel's log files, or `output`.
  redis_sentinel_logs: /var/log/redis/*sentinel*.log

ports: {sentinel: "{{ redis_sentinel_port }}"}
programs:
  - redis-sentinel
  - valkey-sentinel
  - redis-server [sentinel]         # the process title of `redis-server --sentinel`
  - valkey-server [sentinel]
  - redis6-sentinel                 # Amazon Linux
  - redis6-server [sentinel]

discovery:
  values:
    title: (arguments | select('match', '[^/]*:\d+$') | list)[0]      # the process title, such as *:6379
    plain: options.port | default(config.port) | default(26379) | int
    port: title.rpartition(':')[2] | int if title is defined else plain or config['tls-port'] | int
    first: started_with[1:2] | reject('match', '-') | list if started_with[0] | default('') is search('(redis6?|valkey)-(server|sentinel)$') else []
  files: (arguments | select('search', '[.]conf$') | list or first) + text | regex_findall('(?m)^\s*include\s+"?([^"\s]+)')
  redis_sentinel_port: port
  redis_sentinel_name: (text | regex_findall('(?m)^\s*sentinel\s+monitor\s+"?([^"\s]+)'))[0]
  redis_sentinel_logs: >-
    'output' if options.logfile | default(config.logfile) | default('') is match('(/dev/.*)?$')
    else [folder, options.logfile | default(config.logfile)] | path_join
  tls:
    ports: "['sentinel'] if not plain else []"
    ca: config['tls-ca-cert-file']
    certificate: config['tls-cert-file']
    client_certificate: >-
      config['tls-client-cert-file'] | default(config['tls-cert-file'])
      if config['tls-auth-clients'] | default('yes') | lower == 'yes' else none
    client_key: config['tls-client-key-file'] | default(config['tls-key-file'])

ways:
  sentinel:
    tcp: sentinel
    until: '\+PONG\r\n$|^-(NOAUTH|WRONGPASS|NOPERM).*\r\n$|^\+OK\r\n$'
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

version: {ask: {sentinel: "INFO server\r\nPING"}, value: fields.valkey_version | default(fields.redis_version)}

# Sentinels elect a leader only during a failover. This description treats the running Sentinel with the lowest node id
# as the leader, so all Sentinels agree on the leader once they have discovered each other.
status:
  ask: {sentinel: "SENTINEL SENTINELS {{ redis_sentinel_name }}\r\nPING"}
  values:
    running: >-
      node_ids(answer | regex_findall('\sip\s+\S+\s+(\S+)\s+\S+\s+port\s+\S+\s+(\d+)[^*]+flags\s+\S+\s+sentinel(?:,master_down)?\s')
      | map('join', ':')) + [node_id]
  leader: running | min == node_id
  follows: running | min
  voters: answer | regex_findall('\sip\s+\S+\s+(\S+)\s+\S+\s+port\s+\S+\s+(\d+)') | map('join', ':') | list + [node_id]

logs:
  files: ["{{ redis_sentinel_logs }}"]
  line: '^\d+:[A-Z] (?P<time>\d+ \w+ \d+ \S+|\S+) (?P<level>[-.*#]) (?P<message>.*)'
  time: "%d %b %Y %H:%M:%S.%f"
  other_formats: true
  zone: host
  levels: {".": DEBUG, "-": DEBUG, "*": INFO, "#": WARN, verbose: DEBUG}
  harmless:
    # The steps of a failover that succeeds, and the end of a problem.
    - ^[+]([so]down master|new-epoch|try-failover|vote-for-leader|elected-leader|selected-slave|promoted-slave|switch-master)
    - ^[+](failover-(state|end )|config-update-from|monitor)|^-([so]down|tilt)|^Next failover delay| voted for |^Executing user requested
    - ^WARNING|User requested shutdown|ready to exit|Sentinel ID|(Redis|Valkey) (is starting|version)|Configuration loaded

stop: {signal: TERM, usually: 10}

lacks:
  writes: Sentinels store no user data
