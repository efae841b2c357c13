# Rules that classify the lines of an etcd log. The keys are documented in raftfleet/products/robustmq/logs.yml. The patterns match
# etcd 3.4 (also with `logger: zap`) and 3.6. No rule uses `target`, because the lines that 3.4 writes to the systemd
# journal do not have a target.

- name: removed-member-asked
  judge: note
  message: 'failed to find local ID'
  why: a member that was just removed panics if a client requests its status; it would have exited anyway

# --- problems -----------------------------------------------------------------------------------

- name: data-corrupt
  judge: problem
  levels: [WARN, ERROR]
  message: 'CORRUPT|corrupt cluster|data inconsistency|hash mismatch|snap file is corrupt|crc mismatch|different hash values|hashes must match'
  why: the data is corrupt, or differs between members
  next: copy the members' data directories and delete nothing. Then compare their hashes with `etcdctl endpoint hashkv --cluster`
- name: store-full
  judge: problem
  levels: [WARN, ERROR]
  message: 'NOSPACE|database space exceeded|exceeded backend quota'
  why: the database has reached quota-backend-bytes, so etcd rejects writes
  next: run `raftfleet audit`, which reports the NOSPACE alarm with the steps to free space and disarm it
- name: crashed
  judge: problem
  message: '^(panic|fatal error): '
  why: the process crashed with a panic or fatal error
  next: copy the node's data directory, and search etcd's issues for the stack trace below this line in its log

# --- normal operation ---------------------------------------------------------------------------

- name: settings
  judge: benign
  levels: [WARN]
  message: 'simple token is not cryptographically signed|http and grpc server on single port|check file permission'
- name: connection-made
  judge: benign
  levels: [WARN]
  message: '^established TCP streaming connection'
  why: etcd 3.4 logs new peer connections as warnings
- name: clients
  judge: benign
  levels: [WARN]
  message: 'Auth/Authenticate|authenticate:<|invalid auth token|failed to write status'
  why: logins are slow by design and are repeated when a token expires; some clients disconnect early
- name: member-added
  judge: benign
  levels: [WARN, ERROR]
  message: 'rejecting (member )?(add|remove|promote)|detect (storage )?schema version|ID mismatch got'
  why: a membership change has to wait for the previous change, and a new member replays the log from the start

# --- harmless, but may explain a violation ------------------------------------------------------

- name: member-removed
  judge: note
  levels: [WARN, ERROR]
  message: 'permanently removed|because it was removed|since it was removed|removed member|must be removed'
  why: the node has been removed from the cluster
- name: slow-disk
  judge: note
  levels: [WARN]
  message: 'slow fdatasync|sync duration of'
  why: the disk is slow, or the node was paused during a sync
- name: clock-differs
  judge: note
  levels: [WARN]
  message: 'high clock drift|clock difference against peer'
  why: the clocks of two hosts differ by a second or more, or a node was paused
- name: heartbeat-late
  judge: note
  levels: [WARN]
  message: 'failed to send out heartbeat on time|server is likely overloaded'
  why: the leader was short of CPU time or has a slow disk
- name: slow-request
  judge: note
  levels: [WARN]
  message: 'took too long|^request stats'
  why: a request was slow
- name: majority-lost
  judge: note
  levels: [WARN]
  message: 'stepped down to follower since quorum is not active'
  why: the leader lost contact with the majority
- name: not-handed-over
  judge: note
  levels: [WARN]
  message: 'leadership transfer failed|failed to transfer leadership'
  why: the leader stopped without transferring leadership, because no other node was available
- name: connection-rejected
  judge: note
  levels: [WARN]
  message: 'rejected connection on \w+ endpoint'
  why: a TLS handshake was aborted, or a certificate was rejected

# --- expected during a fault ----- ---------------------------------------------------------------

- name: stopping
  judge: benign
  levels: [WARN, ERROR]
  message: 'setting up serving from embedded etcd failed|grpc server due to error|^grpc: addrConn'
  during: away
  why: the JSON gateway loses its connection to its own member during shutdown
- name: peer-without-version
  judge: benign
  levels: [WARN]
  message: '(failed to reach the peer ?URL|(failed to get|cannot get the) version).*?://(?P<peer>[^/")]+)'
  during: peer-away
- name: peer-not-reachable
  judge: benign
  levels: [WARN, ERROR]
  message: 'streaming connection|became inactive|failed to (read|write|dial|decode|heartbeat|post) \w+ on (stream|pipeline)|failed to (find member|find remote peer|process [Rr]aft message)|unhealthy status|health check for peer|database snapshot|on sendMsgSnap'
  during: fault
- name: no-leader
  judge: benign
  levels: [WARN, ERROR]
  message: 'no leader|leader changed|previous leader failure|possibly due to connection lost|request timed out'
  during: fault
