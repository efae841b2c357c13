rabbitmq:
  open-files-limit:
    warning: 10.77.224.11, 10.77.224.12, 10.77.224.13, 10.77.224.14, 10.77.224.15
    evidence:
    - '10.77.224.11, 10.77.224.13, 10.77.224.14, 10.77.224.15: the node is allowed 1024 open files'
    - '10.77.224.12: the node is allowed 20000 open files'
    fix_restarts: true
