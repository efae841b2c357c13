rabbitmq:
  replicas-differ: unchecked
  certificate-expiry: unchecked
  disk-free-limit: unchecked
  memory-watermark: unchecked
  resource-alarm:
    critical: 10.77.123.12
    evidence:
    - the node has a memory alarm
  pending-changes:
    warning: 10.77.123.11, 10.77.123.12
    evidence:
    - '10.77.123.11: disk_free_limit is 600000000 in rabbitmq.conf, but 1191218380 in the running process'
    - '10.77.123.12: vm_memory_high_watermark is 0.6 in rabbitmq.conf, but 0 in the running process'
    fix_restarts: true
  settings-differ:
    warning: 10.77.123.11, 10.77.123.12, 10.77.123.13
    evidence:
    - disk_free_limit is 1191218380 on 10.77.123.11; 600000000 on 10.77.123.12, 10.77.123.13
    - vm_memory_high_watermark is 0.6 on 10.77.123.11, 10.77.123.13; 0 on 10.77.123.12
    fix_restarts: true
  near-resource-alarm:
    warning: 10.77.123.11
    evidence:
    - 1.39 GB of disk space are free, and the limit is 1.11 GB
  open-files-limit:
    warning: 10.77.123.11, 10.77.123.12, 10.77.123.13
    evidence:
    - the node is allowed 20000 open files
    fix_restarts: true
  maintenance-mode:
    warning: 10.77.123.13
    evidence:
    - the node is drained
    refuses: node-loss
    blocks_restarts: true
