driver: {name: etcd, class_name: EtcdClient}
compared_settings:
  timeouts: [election-timeout, heartbeat-interval, pre-vote]
  durability: [unsafe-no-fsync]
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
