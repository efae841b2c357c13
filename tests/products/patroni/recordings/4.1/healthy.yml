patroni:
  no-watchdog:
    warning: 10.77.224.11, 10.77.224.12, 10.77.224.13
    evidence:
    - watchdog.mode is off
    fix_restarts: true
