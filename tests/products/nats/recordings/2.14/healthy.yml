nats:
  known-defects:
    warning: 10.77.186.11, 10.77.186.12, 10.77.186.13
    evidence:
    - 'nats-server#7564 affects 2.14.10: acknowledged messages are lost when all nodes lose power (set `sync_interval: always`)'
    fix_restarts: true
