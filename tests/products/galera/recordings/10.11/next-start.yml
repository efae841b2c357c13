galera:
  missing-file:
    critical: 10.77.169.13
    evidence:
    - /etc/tls/gone.key does not exist
    refuses: restart
    blocks_restarts: true
  invalid-configuration:
    critical: 10.77.169.11, 10.77.169.12
    evidence:
    - '10.77.169.11: unknown variable ''wsrep_sst_auht'''
    - '10.77.169.12: wsrep_provider_options has the unknown option gcs.fc_limt'
    refuses: restart
    blocks_restarts: true
  certificate-expiry:
    critical: 10.77.169.13
    evidence:
    - the certificate CN=old (/etc/tls/old.crt) expires on 2027-01-02
    fix_restarts: true
  bootstrap-left-on:
    critical: 10.77.169.12
    evidence:
    - the unit passes --wsrep-new-cluster
    refuses: restart
    blocks_restarts: true
  pending-changes:
    warning: 10.77.169.12, 10.77.169.13
    evidence:
    - '10.77.169.12: wsrep_sst_donor is n1 in the option files, but empty in the running process'
    - '10.77.169.13: wsrep_cluster_address is gcomm://10.77.169.11 in the option files, but gcomm://10.77.169.11:4567,10.77.169.12:4567,10.77.169.13:4567
      in the running process'
    - '10.77.169.12: wsrep_sst_method is mariabackup in the option files, but rsync in the running process'
    - '10.77.169.13: wsrep_desync is off in the option files, but on in the running process'
    - '10.77.169.13: wsrep_sync_wait is 0 in the option files, but 1 in the running process'
    fix_restarts: true
  settings-differ:
    warning: 10.77.169.11, 10.77.169.12, 10.77.169.13
    evidence:
    - wsrep_sync_wait is 0 on 10.77.169.11, 10.77.169.12; 1 on 10.77.169.13
    fix_restarts: true
  incomplete-cluster-address:
    warning: 10.77.169.13
    evidence:
    - wsrep_cluster_address names 1 of the 2 other members
  node-not-synced:
    warning: 10.77.169.13
    evidence:
    - the node is Donor/Desynced
    refuses: node-loss
    blocks_restarts: true
  sst-unusable:
    warning: 10.77.169.12
    evidence:
    - wsrep_sst_method is mariabackup, but mariadb-backup is not installed
    - wsrep_sst_method is mariabackup, but mbstream is not installed
    - the login in wsrep_sst_auth is rejected
    refuses: node-loss
    blocks_restarts: true
  single-sst-donor:
    warning: 10.77.169.12
    evidence:
    - wsrep_sst_donor is n1
