zookeeper:
  absent-voter:
    critical: 10.77.48.13
    evidence:
    - /etc/zk/zoo.cfg lists 4 voters, of which 3 are needed, but only 2 servers are connected to the leader
    refuses: node-loss
    fix_restarts: true
    blocks_restarts: true
  peer-unreachable:
    warning: 10.77.48.11, 10.77.48.12, 10.77.48.13
    evidence:
    - 'from 10.77.48.11 to 10.77.48.11:3889 (election): new connections are refused'
    - 'from 10.77.48.12 to 10.77.48.11:3889 (election): new connections are refused'
    - 'from 10.77.48.13 to 10.77.48.11:3889 (election): new connections are refused'
  known-defects:
    warning: 10.77.48.11, 10.77.48.12, 10.77.48.13
    evidence:
    - 'ZOOKEEPER-2332 affects 3.8.0: a server whose disk was full can be left with an empty transaction log, and then cannot start (it is fixed
      in 3.9.3)'
    fix_restarts: true
