zookeeper:
  absent-voter:
    critical: 10.77.230.13
    evidence:
    - /etc/zk/zoo.cfg lists 4 voters, of which 3 are needed, but only 2 servers are connected to the leader
    fix_restarts: true
    blocks_restarts: true
  known-defects:
    warning: 10.77.230.11, 10.77.230.12, 10.77.230.13
    evidence:
    - 'ZOOKEEPER-2332 affects 3.8.0: a server whose disk was full can be left with an empty transaction log, and then cannot start (it is fixed
      in 3.9.3)'
    fix_restarts: true
