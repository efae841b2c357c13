patroni:
  no-watchdog:
    warning: 10.77.58.11, 10.77.58.12, 10.77.58.13
    evidence:
    - watchdog.mode is off
    fix_restarts: true
  late-demotion:
    warning: 10.77.58.11, 10.77.58.12, 10.77.58.13
    evidence:
    - ttl is 20, loop_wait is 1 and retry_timeout is 8
