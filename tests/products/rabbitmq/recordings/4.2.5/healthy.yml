rabbitmq:
  open-files-limit:
    warning: 10.77.223.11, 10.77.223.12, 10.77.223.13
    evidence:
    - the node is allowed 20000 open files
    fix_restarts: true
