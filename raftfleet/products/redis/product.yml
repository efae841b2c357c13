oldest_release: Redis 6.0
driver: {name: redis, class_name: RedisClient, library: redis}
standard_client:
  port: sentinel
  redirects_to: redis
  hosts: redis_sentinels
  address: redis+sentinel://{servers}/mymaster
  options:
    master: redis_sentinel_name
    user: redis_user
    password: redis_password
    sentinel_user: redis_sentinel_user
    sentinel_password: redis_sentinel_password
  stays_after: NOREPLICAS|good replicas
  advice:
    NOREPLICAS|good replicas: >-
      It waited for the Sentinels to demote the old master. To shorten that, reconnect after NOREPLICAS,
      or run `CLIENT KILL TYPE normal` there after a failover
    (?i)time: It waited for a server that did not respond. A lower `socket_timeout` shortens the outage
compared_settings:
  sources:
    failover-timeout: redis_failover_timeout
    shutdown-timeout: redis_shutdown_timeout
    replica-priority: priority
  timeouts: ["*down-after-milliseconds", "*-timeout", Sentinel quorum, replica-priority, repl-backlog-size]
  durability: [append*, save, min-replicas-*, maxmemory-policy]
demo:
  needs:
    redis-server: apt-get install --no-install-recommends redis-server redis-sentinel
    redis-sentinel: apt-get install --no-install-recommends redis-server redis-sentinel
leader_check:
  reply: role:master
  haproxy: >-
    set `option tcp-check`, `tcp-check send info\ replication\r\n` and `tcp-check expect string role:master`, after an `AUTH` if the
    servers need a password, and give every server `check`
manual_start: {environment: [], reported_by: redis.manual_start.server, checked_by: redis.manual_start.omissions}
