rabbitmq:
  queue-majority-in-one-zone:
    critical: 10.77.93.11, 10.77.93.12, 10.77.93.13
    evidence:
    - the members of payments are rabbit@n1, rabbit@n2, rabbit@n3
  open-files-limit:
    warning: 10.77.93.11, 10.77.93.12, 10.77.93.13, 10.77.93.14, 10.77.93.15
    evidence:
    - the node is allowed 1024 open files
    fix_restarts: true
  feature-flags-disabled:
    warning: 10.77.93.11, 10.77.93.12, 10.77.93.13, 10.77.93.14, 10.77.93.15
    evidence:
    - the feature flag rabbitmq_4.2.0 is disabled
