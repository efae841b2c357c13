zookeeper:
  cluster-split: unchecked
  replicas-differ: unchecked
  absent-voter: unchecked
  peer-unreachable: unchecked
  cannot-rejoin: unchecked
  data-lost-at-stop: unchecked
  file-lost-at-reboot: unchecked
  start-would-fail: unchecked
  start-at-risk: unchecked
  start-at-risk-after-reboot: unchecked
  start-conflicts-with-state: unchecked
  binary-replaced: unchecked
  invalid-configuration: unchecked
  pending-changes:
    warning: 10.77.48.11
    evidence:
    - initLimit is 10 in /etc/zk/zoo.cfg, but not set in the running process
    - serverId is 1 in /etc/zk/zoo.cfg, but 0 in the running process
    - syncLimit is 4 in /etc/zk/zoo.cfg, but not set in the running process
    fix_restarts: true
  certificate-expiry: unchecked
  versions-differ: unchecked
  open-files: unchecked
  known-defects:
    warning: 10.77.48.11
    evidence:
    - 'ZOOKEEPER-2332 affects 3.8.0: a server whose disk was full can be left with an empty transaction log, and then cannot start (it is fixed
      in 3.9.3)'
    fix_restarts: true
  standalone-server:
    critical: 10.77.48.11
    evidence:
    - the server runs standalone
    refuses: restart, node-loss, failover
    blocks_restarts: true
  server-lists-differ: unchecked
  unresolvable-server: unchecked
  quorum-port-in-use: unchecked
  data-files-rejected: unchecked
  config-file-changed: unchecked
  init-limit-too-short: unchecked
  node-down:
    critical: 10.77.48.12
    evidence:
    - the node's process is not running
    refuses: node-loss
    blocks_restarts: true
