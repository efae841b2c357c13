patroni:
  no-watchdog:
    warning: 10.77.15.11, 10.77.15.12, 10.77.15.13
    evidence:
    - watchdog.mode is off
    fix_restarts: true
