etcd:
  alarm-active:
    critical: 10.77.187.11, 10.77.187.12, 10.77.187.13
    evidence:
    - the alarm NOSPACE is active
  settings-differ:
    warning: 10.77.187.11, 10.77.187.12, 10.77.187.13
    evidence:
    - quota-backend-bytes is 0 on 10.77.187.11, 10.77.187.12; 1000 on 10.77.187.13
    fix_restarts: true
  backend-quota:
    warning: 10.77.187.13
    evidence:
    - the database has 20.00 KB of its quota of 1000.00 Bytes, and 16.00 KB are in use
    fix_restarts: true
  config-file-changed:
    warning: 10.77.187.12
    evidence:
    - /etc/etcd/etcd.yml is newer than the running process
    fix_restarts: true
  fsync:
    warning: 10.77.187.11
    evidence:
    - '`--unsafe-no-fsync` is true'
    fix_restarts: true
