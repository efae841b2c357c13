rabbitmq:
  replicas-differ: unchecked
  open-files-limit:
    warning: 10.77.120.11, 10.77.120.12, 10.77.120.13, 10.77.120.14, 10.77.120.15
    evidence:
    - '10.77.120.11, 10.77.120.13, 10.77.120.14, 10.77.120.15: the node is allowed 1024 open files'
    - '10.77.120.12: the node is allowed 20000 open files'
    fix_restarts: true
