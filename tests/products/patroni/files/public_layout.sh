# n1, like Autobase: Patroni logs only warnings to a file, and PostgreSQL has its own prefix with whole seconds.
# n2, like Pigsty: CSV logs, here in another time zone than the host's, and a REST API on one address.
# n3, like the image: dumb-init, an interpreter, a relative path, and settings that the entry script exports. In: $patroni, $postgresql.
shared() {
  cat <<END
bootstrap:
  # A longer retry_timeout can delay a demotion beyond ttl: see docs/products/patroni.md.
  dcs: {ttl: 20, loop_wait: 2, retry_timeout: 5, postgresql: {use_pg_rewind: true, parameters: {shared_buffers: 32MB}}}
  initdb: [data-checksums, no-sync]
watchdog: {mode: "off"}
postgresql:
  listen: 0.0.0.0:5432
  connect_address: $address:5432
  basebackup: {checkpoint: fast}
  authentication: {superuser: {username: postgres, password: madeup}, replication: {username: replicator, password: madeup}}
  pg_hba: [local all postgres trust, host all all all scram-sha-256, host replication replicator all scram-sha-256]
END
}

# like_role PATRONI_LOG POSTGRESQL_LOG
like_role() {
  file /etc/patroni/patroni.yml <<END
$(shared)
  bin_dir: $postgresql/bin
  data_dir: /var/lib/postgresql/18/main
  parameters: {unix_socket_directories: /run/postgresql, logging_collector: "on", log_directory: /var/log/postgresql,
    log_filename: postgresql-%a.log, $2}
scope: shop
name: $host
log: {$1}
etcd3: {hosts: "$n1:2379,$n2:2379,$n3:2379"}
restapi: {listen: "$address:8008", connect_address: "$address:8008", authentication: {username: patroni, password: madeup}}
END
  system_user postgres /var/lib/postgresql /run/postgresql /var/log/{patroni,postgresql}
  unit patroni User=postgres "ExecStart=$patroni/bin/patroni /etc/patroni/patroni.yml" KillMode=process Restart=on-failure
}

like_image() {
  { shared; echo "  data_dir: data/pg"; } | file /opt/image/home/postgres/postgres0.yml
  install -D "$patroni/bin/patroni" /opt/image/opt/patroni
  file /opt/image/entry/entrypoint.sh 755 <<END
#!/bin/sh
export PATRONI_RESTAPI_LISTEN=0.0.0.0:8008 PATRONI_RESTAPI_CONNECT_ADDRESS=$address:8008
exec dumb-init python3 /opt/patroni postgres0.yml
END
  system_user postgres /opt/image/home/postgres{,/data}
  image_path=$patroni/bin:$postgresql/bin full_image postgres
  container db -u postgres -w /home/postgres -e HOME=/home/postgres -v data:/home/postgres/data -e PATRONI_SCOPE=shop \
    -e "PATRONI_NAME=$host" -e "PATRONI_ETCD3_HOSTS='$n1:2379','$n2:2379','$n3:2379'" app entrypoint.sh
}

set_up() {
  unit etcd Restart=always "ExecStart=/usr/bin/etcd --name $host --data-dir /var/lib/dcs --pre-vote --auto-compaction-retention 1 $(
    echo --{listen,advertise}-client-urls="http://$address:2379" --{listen,initial-advertise}-peer-urls="http://$address:2380" \
      "--initial-cluster=n1=http://$n1:2380,n2=http://$n2:2380,n3=http://$n3:2380")"
  case $host in
    n1) like_role "dir: /var/log/patroni, level: WARNING" "log_line_prefix: '%t [%p-%l] %r %q%u@%d '" ;;
    n2) like_role "dateformat: '%Y-%m-%d %H:%M:%S %z'" "log_destination: csvlog, log_timezone: CST-8" ;;
    n3) like_image ;;
  esac
}

is_ready() { [ "$(curl -s "http://$address:8008/cluster" | grep -o streaming | wc -l)" = 2 ]; }
