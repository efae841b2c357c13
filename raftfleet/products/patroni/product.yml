driver: {name: postgresql, class_name: PostgresqlClient, library: psycopg}
standalone: {postgres: PostgreSQL without Patroni}
compared_settings:
  sources:
    ttl: patroni_ttl
    loop_wait: patroni_loop_wait
    retry_timeout: patroni_retry_timeout
    maximum_lag_on_failover: patroni_maximum_lag_on_failover
    synchronous_mode: patroni_mode
    the kind of DCS: dcs_kind
  timeouts: [ttl, loop_wait, retry_timeout, failsafe_mode, the kind of DCS]
  durability: [synchronous_*, maximum_lag_on_failover, fsync, full_page_writes, wal_*, max_slot_wal_keep_size, archive_mode]
  identifiers: [archive_command]
demo:
  needs:
    /usr/lib/postgresql/{{ postgresql_version or 15 }}/bin/postgres: &patroni apt-get install --no-install-recommends postgresql-15 patroni python3-etcd etcd-server sudo
    /usr/lib/python3/dist-packages/etcd: *patroni
    patroni: *patroni
    etcd: *patroni
    sudo: *patroni
  disk_mb: 1024
