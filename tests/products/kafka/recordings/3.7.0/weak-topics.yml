kafka:
  quorum-in-one-zone:
    critical: 10.77.40.11, 10.77.40.12
    evidence:
    - 'losing zone a would cost the cluster its quorum: 1 of 3 voters would remain, 2 needed'
  topic-not-replicated:
    critical: 10.77.40.11, 10.77.40.12, 10.77.40.13
    evidence:
    - the topic single has one replica
  topic-needs-all-replicas:
    critical: 10.77.40.11, 10.77.40.12, 10.77.40.13
    evidence:
    - the topic strict has 2 replicas and min.insync.replicas=2
  topic-in-one-zone:
    critical: 10.77.40.11, 10.77.40.12, 10.77.40.13
    evidence:
    - losing zone a would leave a partition of __consumer_offsets with fewer than 2 replicas
    - losing zone a would leave a partition of invoices with fewer than 2 replicas
    - losing zone a would leave a partition of zonal without a replica
  data-not-writable:
    warning: 10.77.40.12
    evidence:
    - /opt is not writable for kafka
    refuses: restart
    blocks_restarts: true
  missing-file:
    warning: 10.77.40.12
    evidence:
    - /opt/meta.properties does not exist
    refuses: restart
    blocks_restarts: true
  pending-changes:
    warning: 10.77.40.11, 10.77.40.12
    evidence:
    - '10.77.40.11: num.io.threads is 3 in /etc/kafka/server.properties, but 2 in the running process'
    - '10.77.40.12: log.dirs is /var/lib/kafka,/opt in /etc/kafka/server.properties, but /var/lib/kafka in the running process'
    fix_restarts: true
  known-defects:
    warning: 10.77.40.11, 10.77.40.12, 10.77.40.13
    evidence:
    - 'KAFKA-16814 affects 3.7.0: a broker that crashes while a partition is being created can fail to start again (it is fixed in 3.7.1)'
    fix_restarts: true
  unclean-leader-election:
    warning: 10.77.40.11, 10.77.40.12, 10.77.40.13
    evidence:
    - the topic lax has unclean.leader.election.enable=true
  topic-acknowledged-by-one-replica:
    warning: 10.77.40.11, 10.77.40.12, 10.77.40.13
    evidence:
    - the topic lax has min.insync.replicas=1
