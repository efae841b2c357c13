redis: {}
redis-sentinel: {}
