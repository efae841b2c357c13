about: the example key-value store of docs/extending/write-a-description.md

variables: {kv_port: 7001}        # inventory variables, with defaults
ports: {client: "{{ kv_port }}", peers: 7000}

ways:                             # connection methods
  lines: {tcp: client, until: "\n$", quotes: json}

status:                           # how to read a node's local view
  ask: {lines: "{}"}
  leader: json.leader == json.me
  term: json.term
  position: json.position
  follows: json.leader

writes:
  write:
    ask: {lines: '{"set": {{ key }}, "value": {{ value }}}'}
    acknowledged: json == 'ok'
    refused: json.leader is defined
    leader: json.leader
  read: {ask: {lines: '{"get": {{ key }}}'}, value: json, missing: json is none}
  remove:
    ask: {lines: '{"set": {{ key }}, "value": null}'}
    acknowledged: json == 'ok'
    refused: json.leader is defined
    leader: json.leader

logs:
  files: /srv/kv/kv.log
  line: '(?P<time>\S+ \S+) (?P<message>.*)'
  markers: {shutdown_requested: shuts down}

stop: {within: 2}
failover: {from: 0.3, to: 4}      # seconds until there is a new leader
