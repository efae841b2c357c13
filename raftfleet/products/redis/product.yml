driver: {name: redis, class_name: RedisClient, library: redis}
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
