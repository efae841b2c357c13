redis:
  replicas-differ: unchecked
  replica-not-promotable:
    critical: 10.77.232.12, 10.77.232.13
    evidence:
    - '10.77.232.12: its `replica-priority` is 0'
    - '10.77.232.13: the Sentinels have not discovered it, or cannot connect or log in to it'
    refuses: failover
    blocks_restarts: true
  pending-changes:
    warning: 10.77.232.12
    evidence:
    - masterauth is changed in /etc/redis/redis.conf, but different in the running process
    - replica-priority is 100 in /etc/redis/redis.conf, but 0 in the running process
    refuses: restart
    blocks_restarts: true
  settings-differ:
    warning: 10.77.232.11, 10.77.232.12, 10.77.232.13
    evidence:
    - appendonly is no on 10.77.232.11; yes on 10.77.232.12, 10.77.232.13
  restart-rolls-back-cluster:
    warning: 10.77.232.11
    evidence:
    - '`appendonly` is off, snapshots are up to 3600 s apart, and redis-server.service has Restart=always'
    refuses: quick-restart
    blocks_restarts: true
  replication-down:
    warning: 10.77.232.12
    evidence:
    - the server is not replicating from the master
    refuses: failover
    blocks_restarts: true
  replication-login:
    warning: 10.77.232.12
    evidence:
    - '`masterauth` is not a password of the user default'
    refuses: failover, restart, partition
    blocks_restarts: true
  configuration-not-rewritable:
    warning: 10.77.232.11
    evidence:
    - /etc/redis is not writable for redis
  sentinel-configuration-not-writable:
    warning: 10.77.232.11
    evidence:
    - /etc/redis/sentinel.conf is not writable for redis
    - /etc/redis is not writable for redis
    refuses: reboot
  sentinel-does-not-return:
    warning: 10.77.232.12
    evidence:
    - redis-sentinel.service does not start at boot
  sentinel-monitors-loopback:
    warning: 10.77.232.13
    evidence:
    - the Sentinel monitors mymaster at 127.0.0.1
    refuses: failover
    blocks_restarts: true
