rabbitmq:
  open-files-limit:
    warning: 10.77.93.11, 10.77.93.12, 10.77.93.13, 10.77.93.14, 10.77.93.15
    evidence:
    - '10.77.93.11, 10.77.93.13, 10.77.93.14, 10.77.93.15: the node is allowed 1024 open files'
    - '10.77.93.12: the node is allowed 20000 open files'
    fix_restarts: true
