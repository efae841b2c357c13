rabbitmq:
  invalid-configuration:
    critical: 10.77.186.12
    evidence:
    - 'Conf file attempted to set unknown variable: no_such_setting'
    refuses: restart
    blocks_restarts: true
  classic-queues:
    critical: 10.77.186.11
    evidence:
    - the classic queue tasks is stored only on rabbit@n1
  messages-lost-at-restart:
    critical: 10.77.186.11
    evidence:
    - the queue tasks does not persist 2 of its messages
    refuses: restart
    blocks_restarts: true
  too-few-queue-members:
    critical: 10.77.186.11
    evidence:
    - the quorum queue payments has only one member, rabbit@n1
    - the stream events has only one member, rabbit@n1
    refuses: restart
    blocks_restarts: true
  erlang-cookie:
    critical: 10.77.186.13
    evidence:
    - /var/lib/rabbitmq/.erlang.cookie is accessible to other users than its owner
    refuses: restart
    blocks_restarts: true
  pending-changes:
    warning: 10.77.186.11
    evidence:
    - heartbeat is 7 in rabbitmq.conf, but 60 in the running process
    - rabbit.connection_max is not set in rabbitmq.conf, but 900 in the running process
    - rabbit.log_level is not set in rabbitmq.conf, but notice in the running process
    fix_restarts: true
  settings-differ:
    warning: 10.77.186.11, 10.77.186.12, 10.77.186.13
    evidence:
    - disk_free_limit is 600000000 on 10.77.186.11, 10.77.186.13; 50000000 on 10.77.186.12
    - quorum_queue.initial_cluster_size is 3 on 10.77.186.11, 10.77.186.13; 1 on 10.77.186.12
    - vm_memory_high_watermark is 0.6 on 10.77.186.11, 10.77.186.13; 0.9 on 10.77.186.12
    fix_restarts: true
  known-defects:
    warning: 10.77.186.11, 10.77.186.12, 10.77.186.13
    evidence:
    - 'rabbitmq-server#14589 affects 4.1.3: after a partition, a publisher that kept its connection to the partitioned node gets no more confirmations
      (it is fixed in 4.1.5)'
    fix_restarts: true
  new-queues-not-replicated:
    warning: 10.77.186.12
    evidence:
    - '`quorum_queue.initial_cluster_size` is 1'
    fix_restarts: true
  disk-free-limit:
    warning: 10.77.186.12
    evidence:
    - '`disk_free_limit` is 47.68 MB'
  memory-watermark:
    warning: 10.77.186.12
    evidence:
    - the memory limit is 858.31 MB of 953.67 MB
  open-files-limit:
    warning: 10.77.186.11, 10.77.186.12, 10.77.186.13
    evidence:
    - the node is allowed 20000 open files
    fix_restarts: true
