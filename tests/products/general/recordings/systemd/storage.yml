etcd:
  start-would-fail: unchecked
  start-at-risk: unchecked
  start-at-risk-after-reboot: unchecked
  data-not-writable: unchecked
  data-not-found-at-restart: unchecked
  data-lost-at-stop:
    critical: 10.77.72.13
    evidence:
    - /var/tmp/wal is in the unit's private /var/tmp (PrivateTmp=)
    refuses: restart
    fix_restarts: true
    blocks_restarts: true
  data-lost-at-reboot:
    critical: 10.77.72.11
    evidence:
    - /var/lib/etcd/default is in memory (tmpfs)
    refuses: reboot
    fix_restarts: true
  data-not-mounted-at-boot:
    critical: 10.77.72.13
    evidence:
    - /var/lib/etcd has no enabled mount unit, and its entry in /etc/fstab is missing, has `noauto` or names a source that does not exist
    refuses: reboot
  data-mount-not-awaited:
    warning: 10.77.72.12
    evidence:
    - etcd.service is not ordered after the mount of /var/lib/etcd
  binary-replaced:
    warning: 10.77.72.12
    evidence:
    - /opt/etcd is no longer the file that the node runs
    fix_restarts: true
  versions-differ:
    warning: 10.77.72.11, 10.77.72.12, 10.77.72.13
    evidence:
    - 3.4.16 on 10.77.72.12; 3.4.23 on 10.77.72.11, 10.77.72.13
    fix_restarts: true
  disk-inodes:
    warning: 10.77.72.11
    evidence:
    - /var/lib/etcd has 5 of 100 inodes free
  disk-space:
    warning: 10.77.72.11
    evidence:
    - /var/lib/etcd has 7.90 MB free of 130.00 MB
  known-defects:
    warning: 10.77.72.11, 10.77.72.12, 10.77.72.13
    evidence:
    - '10.77.72.11, 10.77.72.13: etcd#15247 affects 3.4.23: a leader whose disk hangs revokes leases that were renewed (it is fixed in 3.4.31)'
    - '10.77.72.12: etcd#15247 affects 3.4.16: a leader whose disk hangs revokes leases that were renewed (it is fixed in 3.4.31)'
    - '10.77.72.11, 10.77.72.13: etcd#15271 affects 3.4.23: a watch repeats old revisions after its member has caught up from a snapshot (it is
      fixed in 3.4.25)'
    - '10.77.72.12: etcd#15271 affects 3.4.16: a watch repeats old revisions after its member has caught up from a snapshot (it is fixed in 3.4.25)'
    - '10.77.72.11, 10.77.72.13: etcd#20418 affects 3.4.23: after a member was paused, a linearizable read can return stale data (it is fixed
      in 3.4.42)'
    fix_restarts: true
