rabbitmq:
  open-files-limit:
    warning: 10.77.123.11, 10.77.123.12, 10.77.123.13
    evidence:
    - the node is allowed 20000 open files
    fix_restarts: true
