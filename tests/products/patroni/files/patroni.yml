# The settings that all nodes share. cluster.py adds names, addresses and paths.
scope: orders
restapi: {listen: "0.0.0.0:8008"}
bootstrap:
  dcs:
    loop_wait: 1
    postgresql:
      use_pg_rewind: true
      parameters:
        shared_buffers: 32MB
        max_wal_size: 32MB
        min_wal_size: 8MB
        wal_keep_size: 128MB
        wal_level: logical
        wal_retrieve_retry_interval: 1s
        archive_mode: "on"
        archive_command: "true"
        shared_preload_libraries: pg_stat_statements
  initdb: [data-checksums, {encoding: UTF8}, {wal-segsize: "2"}]
postgresql:
  listen: 0.0.0.0:5432
  parameters: {unix_socket_directories: /run/postgresql}
  basebackup: {checkpoint: fast}
  authentication:
    superuser: {username: postgres, password: madeup}
    replication: {username: replicator, password: madeup}
  pg_hba: [local all all peer, host all all 0.0.0.0/0 md5, host replication replicator 0.0.0.0/0 md5]
watchdog: {mode: "off"}
