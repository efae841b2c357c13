rabbitmq:
  open-files-limit:
    warning: 10.77.132.11, 10.77.132.12, 10.77.132.13
    evidence:
    - the node is allowed 20000 open files
    fix_restarts: true
