etcd:
  start-at-risk-after-reboot: unchecked
  not-started-at-boot:
    critical: 10.77.138.12
    evidence:
    - etcd does not start at boot (it has --restart=no)
  data-lost-at-stop:
    critical: 10.77.138.12, 10.77.138.13
    evidence:
    - '10.77.138.12: /data/db is in an anonymous volume, which the next container does not mount'
    - '10.77.138.13: /data/db is in a tmpfs that exists only while the node runs'
    refuses: restart
    fix_restarts: true
    blocks_restarts: true
  data-lost-at-reboot:
    critical: 10.77.138.13
    evidence:
    - /data/db is in memory (tmpfs)
    refuses: reboot
    fix_restarts: true
  not-restarted-after-crash:
    warning: 10.77.138.12
    evidence:
    - etcd has --restart=no
  data-in-container:
    warning: 10.77.138.11, 10.77.138.13
    evidence:
    - /data/db is not in a volume
    fix_restarts: true
  known-defects:
    warning: 10.77.138.11, 10.77.138.12, 10.77.138.13
    evidence:
    - 'etcd#15247 affects 3.4.23: a leader whose disk hangs revokes leases that were renewed (it is fixed in 3.4.31)'
    - 'etcd#15271 affects 3.4.23: a watch repeats old revisions after its member has caught up from a snapshot (it is fixed in 3.4.25)'
    - 'etcd#20418 affects 3.4.23: after a member was paused, a linearizable read can return stale data (it is fixed in 3.4.42)'
    fix_restarts: true
