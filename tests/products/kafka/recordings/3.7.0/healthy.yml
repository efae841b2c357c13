kafka:
  known-defects:
    warning: 10.77.40.11, 10.77.40.12, 10.77.40.13
    evidence:
    - 'KAFKA-16814 affects 3.7.0: a broker that crashes while a partition is being created can fail to start again (it is fixed in 3.7.1)'
    fix_restarts: true
