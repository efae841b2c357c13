galera:
  pending-changes:
    warning: 10.77.169.11, 10.77.169.12, 10.77.169.13
    evidence:
    - wsrep_sst_method is mariabackup in the option files, but rsync in the running process
    fix_restarts: true
  sst-unusable:
    warning: 10.77.169.11, 10.77.169.12, 10.77.169.13
    evidence:
    - wsrep_sst_method is mariabackup, but mariadb-backup is not installed
    - wsrep_sst_method is mariabackup, but mbstream is not installed
    - '10.77.169.11, 10.77.169.13: the login in wsrep_sst_auth is rejected'
    - '10.77.169.12: app, the user in wsrep_sst_auth, does not have the privilege PROCESS'
    refuses: node-loss
    blocks_restarts: true
