patroni:
  no-watchdog:
    warning: 10.77.58.11, 10.77.58.12, 10.77.58.13
    evidence:
    - watchdog.mode is off
    fix_restarts: true
