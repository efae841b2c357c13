zookeeper:
  replicas-differ:
    critical: 10.77.134.11
    evidence:
    - 10.77.134.11 has 8 znodes in the data tree, but 10.77.134.12 and 10.77.134.13 have 9 znodes at the same zxid 0x200000006
    refuses: node-loss, failover
    fix_restarts: true
    blocks_restarts: true
  known-defects:
    warning: 10.77.134.11, 10.77.134.12, 10.77.134.13
    evidence:
    - 'ZOOKEEPER-2332 affects 3.8.0: a server whose disk was full can be left with an empty transaction log, and then cannot start (it is fixed
      in 3.9.3)'
    fix_restarts: true
