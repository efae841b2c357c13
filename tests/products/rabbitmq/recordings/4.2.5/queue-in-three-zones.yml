rabbitmq:
  open-files-limit:
    warning: 10.77.29.11, 10.77.29.12, 10.77.29.13, 10.77.29.14, 10.77.29.15
    evidence:
    - '10.77.29.11, 10.77.29.13, 10.77.29.14, 10.77.29.15: the node is allowed 1024 open files'
    - '10.77.29.12: the node is allowed 20000 open files'
    fix_restarts: true
