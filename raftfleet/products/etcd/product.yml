oldest_release: etcd 3.4
driver: {name: etcd, class_name: EtcdClient}
standard_client:
  port: client
  options: {user: etcd_user, password: etcd_password}
  uses_any_node: true
  assumes: >-
    your application uses one member at a time, sets a deadline on each request, and moves to the next member after an error. With all
    endpoints, etcd's Go client keeps sending a share of its requests to a paused or partitioned member
  advice:
    timed out: It waited for its request timeout on members that had no leader. A shorter request timeout shortens the outage
compared_settings:
  timeouts: [election-timeout, heartbeat-interval, pre-vote]
  durability: [unsafe-no-fsync]
build: {binary: etcd_binary}
demo:
  needs:
    "{{ etcd_binary or 'etcd' }}": apt-get install --no-install-recommends etcd-server
  drills:
    crash: {}
    a-remove: {victim: leader}
    b-rejoin: {}
    d-rolling: {}
    e-stress: {rounds: 1}
    f-state-machine: {rounds: 1}
    c-shutdown: {}
  variables: {etcd_heartbeat_interval: 50, etcd_election_timeout: 500}   # half of etcd's defaults, to keep the demo short
  systemd: false
manual_start:
  first_start: --?force-new-cluster(=.*)?|ETCD_FORCE_NEW_CLUSTER=.*
  public: initial-cluster-token|auth-token(-ttl)?|ETCD_(INITIAL_CLUSTER_TOKEN|AUTH_TOKEN(_TTL)?)
  needs_parent: true   # 3.4 would log to journald in place of its output file
  environment: [ETCD_.*, proxy]
clean_start:
  data: [member]
  other_data: ["0*-0*.wal"]
  obstacle: (?im)^[^#\n]*(initial[-_]cluster[-_]state\W+existing)
