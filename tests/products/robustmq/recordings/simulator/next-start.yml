robustmq:
  versions-differ: unchecked
  known-defects: unchecked
  missing-file:
    critical: 10.77.47.12
    evidence:
    - /srv/robustmq/./config/certs/renewed.key does not exist
    refuses: restart
    blocks_restarts: true
  invalid-configuration:
    critical: 10.77.47.13
    evidence:
    - broker_id 7 is not in meta_addrs of /srv/robustmq/config/server.toml
    refuses: restart
    blocks_restarts: true
  pending-changes:
    critical: 10.77.47.12, 10.77.47.13
    evidence:
    - '10.77.47.12: broker_network.tls_key is ./config/certs/renewed.key in /srv/robustmq/config/server.toml, but ./config/certs/server.key in
      the running process'
    - '10.77.47.13: broker_id is 7 in /srv/robustmq/config/server.toml, but 3 in the running process'
    - '10.77.47.12: data_path is ./data/other in /srv/robustmq/config/server.toml, but ./data/meta in the running process'
    refuses: restart
    fix_restarts: true
    blocks_restarts: true
  data-path-changed:
    critical: 10.77.47.12
    evidence:
    - data_path is ./data/other in /srv/robustmq/config/server.toml, but ./data/meta in the running process
    refuses: restart
    blocks_restarts: true
  unknown-setting:
    warning: 10.77.47.12
    evidence:
    - grpc_prot in /srv/robustmq/config/server.toml is ignored
  ephemeral-port:
    warning: 10.77.47.11
    evidence:
    - port 58080 is in the ephemeral range 32768-60999
    - also http
