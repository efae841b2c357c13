rabbitmq:
  known-defects:
    warning: 10.77.186.11, 10.77.186.12, 10.77.186.13
    evidence:
    - 'rabbitmq-server#14589 affects 4.1.3: after a partition, a publisher that kept its connection to the partitioned node gets no more confirmations
      (it is fixed in 4.1.5)'
    fix_restarts: true
  open-files-limit:
    warning: 10.77.186.11, 10.77.186.12, 10.77.186.13
    evidence:
    - the node is allowed 20000 open files
    fix_restarts: true
