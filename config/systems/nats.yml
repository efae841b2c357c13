# NATS JetStream, 2.9 or newer. Drills write to a stream of their own, and its leader counts as that of the cluster. To make it:
#
#   nats stream add raftfleet --subjects 'raftfleet.>' --replicas 3 --max-msgs-per-subject 1 --allow-direct --defaults
#
# (In memory, with --storage memory, it is lost when all its servers stop.)
#
# Any replica may answer a client's reads. Drills compare what each one holds, so every server needs this in its configuration;
# and `debug: true`, as otherwise it hardly says anything that could be judged:
#
#   cluster {permissions: {export: {deny: "$JS.API.DIRECT.GET.raftfleet.>"}}}
about: NATS JetStream

variables:
  nats_port: 4222
  nats_monitoring_port: 8222
  nats_cluster_port: 6222
  nats_user: ""
  nats_password: ""
  nats_connections: 0
  nats_lame_duck_grace_period: 10
  nats_store_dir: ""                # what the server itself says
  nats_sync_interval: 120
  nats_sync_always: false
  # What a client says first; it may be said again.
  nats_hello: "CONNECT {{ {'user': nats_user, 'pass': nats_password, 'verbose': false, 'headers': true, 'no_responders': true}
    | to_json }}\n"

ports: {client: "{{ nats_port }}", monitoring: "{{ nats_monitoring_port }}", cluster: "{{ nats_cluster_port }}"}
programs: [nats-server]
data: "{{ nats_store_dir }}"

ways:
  monitoring: {http: monitoring}
  client:
    tcp: client
    greeting: '\r\n'                # TLS begins after the server's INFO
    until: '\bMSG .*\r\n.*\r\n$|\bHMSG .*\r\n(.+\r\n)+\r\n.*\r\n$'
    quotes: url
    denied:
      Authorization Violation: "{{ 'nats_user or nats_password is wrong' if nats_user else 'set nats_user and nats_password' }}"
      Secure Connection: "set api_scheme: {client: https}, and api_ca_file for the CA that signed its certificate"
      Permissions Violation: "the user has to publish to raftfleet.> and $JS.API.>, and to subscribe to _INBOX.>"

version: {ask: {monitoring: /varz}, value: json.version}

settings:
  ask: {monitoring: /varz}
  nats_connections: json.connections
  nats_sync_interval: json.jetstream.config.sync_interval / 1000000000
  nats_sync_always: json.jetstream.config.sync_always | default(false)
  nats_store_dir: json.jetstream.config.store_dir if json.jetstream.config.store_dir is match('/') else none

# A server that has just started names itself as leader, but no replicas. These are all but the one that is asked, so the leader is
# not among its own, whatever its `server_name`. Terms are not shown.
status:
  ask: {monitoring: "/jsz?accounts=1&streams=1"}
  values:
    stream: >-
      (json.account_details | map(attribute='stream_detail', default=[]) | sum(start=[])
      | selectattr('name', 'equalto', 'raftfleet') | list)[0]
    leads: stream.cluster.leader not in [''] + (stream.cluster.replicas | map(attribute='name') | list)
  leader: leads
  called: stream.cluster.leader if leads else none
  follows: stream.cluster.leader if stream.cluster.replicas else none
  position: stream.state.last_seq

# Every question has a subject of its own for its answer, also when a key is written again: a late answer to an earlier question must
# not count for this one. A subscription outlives an answer with 503, hence UNSUB. 503: nobody listens, so nothing was stored. With
# an "error" it is not known: the leader may have failed to store what the others have.
writes:
  write:
    ask:
      client: "{% set inbox = '_INBOX.' ~ 999999999999 | random -%}
        {{ nats_hello }}UNSUB 1\r\nSUB {{ inbox }} 1\r\n\
        PUB raftfleet.{{ key }} {{ inbox }} {{ value | length }}\r\n{{ value }}\r\n"
    acknowledged: answer is search('"seq":[1-9]')
    refused: answer is search('NATS/1.0 503')
  read:
    ask:
      client: "{% set inbox = '_INBOX.' ~ 999999999999 | random -%}
        {{ nats_hello }}UNSUB 1\r\nSUB {{ inbox }} 1\r\n\
        PUB $JS.API.DIRECT.GET.raftfleet.raftfleet.{{ key }} {{ inbox }} 0\r\n\r\n"
    value: answer.split('\r\n\r\n')[1] | urldecode if answer is search('Nats-Sequence:') else none
    missing: answer is search('NATS/1.0 404')
  create:                           # the header has 52 bytes
    ask:
      client: "{% set inbox = '_INBOX.' ~ 999999999999 | random -%}
        {{ nats_hello }}UNSUB 1\r\nSUB {{ inbox }} 1\r\n\
        HPUB raftfleet.{{ key }} {{ inbox }} 52 {{ 52 + value | length }}\r\n\
        NATS/1.0\r\nNats-Expected-Last-Subject-Sequence: 0\r\n\r\n{{ value }}\r\n"
    acknowledged: answer is search('"seq":[1-9]') and answer is not search('"error"')
    refused: answer is search('wrong last sequence|NATS/1.0 503')
    revision: answer | regex_search('"seq":(\d+)', '\1') | first
  swap:
    ask:
      client: "{% set inbox = '_INBOX.' ~ 999999999999 | random -%}
        {% set header = 51 + revision | length -%}
        {{ nats_hello }}UNSUB 1\r\nSUB {{ inbox }} 1\r\n\
        HPUB raftfleet.{{ key }} {{ inbox }} {{ header }} {{ header + value | length }}\r\n\
        NATS/1.0\r\nNats-Expected-Last-Subject-Sequence: {{ revision }}\r\n\r\n{{ value }}\r\n"
    acknowledged: answer is search('"seq":[1-9]') and answer is not search('"error"')
    refused: answer is search('wrong last sequence|NATS/1.0 503')
    revision: answer | regex_search('"seq":(\d+)', '\1') | first
  remove:
    ask:
      client: "{% set inbox = '_INBOX.' ~ 999999999999 | random -%}
        {% set which = {'filter': 'raftfleet.' ~ key} | to_json -%}
        {{ nats_hello }}UNSUB 1\r\nSUB {{ inbox }} 1\r\n\
        PUB $JS.API.STREAM.PURGE.raftfleet {{ inbox }} {{ which | length }}\r\n{{ which }}\r\n"
    acknowledged: answer is search('"success":true')
  may_forget:
    why: >-
      'a server syncs its streams only every ' ~ nats_sync_interval | int ~ ' s; with sync_interval: always nothing is lost'
      if not nats_sync_always else ''
    seconds: "{{ nats_sync_interval + 5 }}"

logs:
  line: '^\[\d+\] (?P<time>\S+ \S+) \[(?P<level>\w+)\] (?P<message>.*)'
  time: "%Y/%m/%d %H:%M:%S.%f"
  zone: host
  levels: {DBG: DEBUG, WRN: WARN, FTL: ERROR}
  markers:
    recovering: Starting restore for stream
    shutdown_requested: Initiating Shutdown
    terminating: Server Exiting
  harmless: [Waiting for routing to be established]

# Up to 2.10 SIGTERM ends it with status 1. The unit of later packages sends SIGUSR2: then a server waits for its clients to go, and
# closes what is left of their connections, about one a second.
stop: {signal: INT, within: nats_lame_duck_grace_period + nats_connections + 5, status: 1}

# From raft.go, where these are constants: a follower stands for election 4 to 9 s after it last heard from the leader, which
# says something every 2 s at least. If its log is behind, another one has to try, as much later.
failover: {from: 2, to: 9, again: 9, hands_over: true}
