about: etcd, as raftfleet's adapter in Python asks it too

variables:
  etcd_client_port: 2379
  etcd_peer_port: 2380
  etcd_heartbeat_interval: 100     # milliseconds
  etcd_election_timeout: 1000

ports: {client: "{{ etcd_client_port }}", peer: "{{ etcd_peer_port }}"}
programs: [etcd]

ways:
  gateway: {http: client, quotes: base64}
  members: {http: peer}

status:
  ask: {gateway: {path: /v3/maintenance/status, body: {}}}
  also:
    list: {gateway: {path: /v3/cluster/member/list, body: {linearizable: false}}}
    variables: {gateway: /debug/vars}      # the status shows the term of the last entry applied, which may be an older one
  leader: json.leader == json.header.member_id
  term: variables.json['raft.status'].term
  position: json.raftAppliedIndex | int
  log_end: json.raftIndex | int
  follows: (list.json.members | selectattr('ID', 'eq', json.leader) | first).name
  voters: list.json.members | rejectattr('isLearner', 'defined') | map(attribute='name') | list

writes:
  write:
    ask: {gateway: {path: /v3/kv/put, body: '{"key": "{{ key }}", "value": "{{ value }}"}'}}
    acknowledged: status == 200
    refused: json.message is search('request is too large|too many requests|not capable')
  read:
    ask: {gateway: {path: /v3/kv/range, body: '{"key": "{{ key }}", "serializable": true}'}}
    value: json.kvs[0].value | b64decode
    missing: json.kvs is undefined
  remove:
    ask: {gateway: {path: /v3/kv/deleterange, body: '{"key": "{{ key }}"}'}}
    acknowledged: status == 200

digest:
  reached: {ask: {gateway: {path: /v3/maintenance/status, body: {}}}, value: json.header.revision | int, size: json.dbSize}
  read:
    ask: {members: {path: /members/hashkv, method: GET, body: {revision: "{{ until }}"}}}
    value: json.hash
    since: json.compact_revision | int

logs:
  line: '(?P<time>\S+ \S+) (?P<level>[A-Z]) \| (?P<message>.*)'
  time: "%Y-%m-%d %H:%M:%S.%f"
  markers:
    shutdown_requested: shutting down
    terminating: leadership
    recovering: "restarting "
    joining: "term: 0, commit: 0, applied: 0"

stop: {signal: TERM, within: 7}
failover:
  from: (etcd_election_timeout - 1.5 * etcd_heartbeat_interval) / 1000
  to: (2 * etcd_election_timeout + 1.5 * etcd_heartbeat_interval) / 1000
  hands_over: true
lacks: {membership: whoever deployed the nodes changes the members}
