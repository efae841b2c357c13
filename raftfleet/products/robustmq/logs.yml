# Rules that classify the lines of a RobustMQ log. The first matching rule applies.
#
#   judge    problem: the line indicates a product defect, and fails every drill that expects logs-clean.
#            note: the line is harmless, but is shown next to a violation because it may explain it.
#            benign: the line is harmless and is not reported.
#   levels   The log levels that the rule matches.
#   target   A prefix of the line's target (the module that logged it). `stderr` selects the process's own output, which has no times.
#   message  A regular expression that is searched in the line's text. A capture group named `peer`
#            extracts the id or address of the node that the line is about.
#            `term` and `last_applied` extract the Raft state that a starting node has loaded.
#   during   Makes a line benign only while a node is down, starting, paused, partitioned or slowed down,
#            and for a minute afterwards. The value selects which node has to be affected:
#            away (the node that logged the line), peer-away (that node or the peer in the line), fault (any node).
#   violates With `replicas-in-sync`, the line fails the drills that expect that check.
#            With `returns-to-normal`, it does so only if it is still logged long after all nodes are back, or on `stderr`.
#   why      An explanation that is shown with the line.
#   next     For a problem, the advice that the verdict gives.
#   effects  The checks whose violations a problem can explain. By default it can explain all.
#   fatal    True if replication cannot recover from a problem until the node restarts, so that waits end early.
#
# Warnings and errors that match no rule are shown if they may explain a violation.

# --- problems -----------------------------------------------------------------------------------

- name: snapshot-empty
  judge: problem
  target: meta_service::raft::snapshot
  message: recovered 0 entries from snapshot
  why: a snapshot was installed without its content, so this node has lost nearly all of its data
  next: fix the import in raft::snapshot::recover. Do not wipe the node, because it would get another empty snapshot
  effects: [writes-survive, stores-equal, reads-current]
- name: forced-exit
  judge: problem
  target: broker_server
  message: forcing exit
  why: the graceful shutdown did not finish, so the watchdog ended the process
  next: check the signal handling in daemon.rs, and that the shutdown does not call leave_cluster
  effects: [exits-graceful, progress]
- name: log-read-back-empty
  judge: problem
  message: 'get_initial_state .*last_applied=(?!None).*last_log_id=None'
  why: the Raft log is empty after a restart, although entries had been applied
  next: &total-order-seek check that get_log_state and try_get_log_entries in raft/store/log.rs iterate with set_total_order_seek(true)
- name: log-hole-ended-core
  judge: problem
  message: 'RaftCore exited.*invalid state'
  why: the Raft core has stopped, because the Raft log and the state machine are inconsistent
  next: *total-order-seek
  fatal: true
- name: log-hole
  judge: problem
  message: 'Clean the hole between|invalid state: expect|purge_upto > snapshot_last_log_id'
  why: the Raft log and the state machine are inconsistent
  next: *total-order-seek
- name: snapshot-not-found
  judge: problem
  levels: [WARN, ERROR]
  message: snapshot not found
  why: a snapshot was not found, so it cannot be transferred to a lagging node
  next: check get_current_snapshot and begin_receiving_snapshot in the meta service's state.rs
  fatal: true
- name: console-port-taken
  judge: benign
  message: 'console subscriber server failed.*Address already in use'
  why: nodes on one host share the port of tokio-console
- name: raft-core-ended-last
  judge: benign
  message: 'quit RaftCore::main on error error=when Write Apply\(.*channel closed'
  during: [away]
  why: the state machine worker had already stopped because the node was shutting down
- name: runtime-stopped
  judge: benign
  message: 'background task failed|task (\d+ )?was cancelled|JoinError::Cancelled|it is being shutdown'
  during: [away]
  why: the Tokio runtime cancelled a task because the node was shutting down
- name: panic
  judge: note
  target: stderr
  message: panicked at
  violates: returns-to-normal
  why: a thread or task has ended
- name: raft-core-quit
  judge: problem
  message: 'quit RaftCore::main on error|RaftCore exited.*Panic|Failed to apply log|panicked at'
  why: the Raft core of this node has stopped
  next: fix the error that the line names, then restart the node. Its Raft core does not restart by itself
  fatal: true
- name: start-failed
  judge: problem
  levels: [ERROR]
  target: broker_server
  message: 'failed to start|Failed to initialize|Failed to start'
  why: the process exits with status 1, even if it has already reported that it is ready
  next: fix the setting, port or service that the line names, then run `raftfleet up`

# --- harmless, but may explain a violation ------------------------------------------------------

- name: replication-failed
  judge: note
  message: 'acks=all timed out|NotEnoughReplicas'
  violates: replicas-in-sync
  why: too few replicas were in sync to acknowledge a message with acks=all
- name: system-topic-unreachable
  judge: note
  target: mqtt_broker::system_topic
  message: 'Failed to (write|report).*(Connection refused|Failed to send request to node)'
  violates: returns-to-normal
  why: a replica of a system topic is on a node that is down or was removed
- name: join-refused
  judge: note
  levels: [WARN]
  target: grpc_clients::utils
  message: PlacementService/JoinCluster
  why: a new node could not join yet
- name: delayed-work-recovery
  judge: note
  levels: [ERROR]
  target: delay_
  message: 'Reading (topic|shard) .* failed|Failed to recover delay'
  why: nodes that start simultaneously may exit with status 1 because of this error
- name: cache-update-dropped
  judge: note
  levels: [ERROR]
  target: node_call::handler
  message: 'Failed to update cache on broker (?P<peer>[\w.:-]+) after'
  why: the named node's cache is missing the write until that node restarts
- name: follower-log-reverted
  judge: note
  levels: [WARN]
  target: openraft::progress
  message: follower log is reverted
  why: a node rejoined with a shorter log than before, which is expected after a wipe
- name: heartbeat-timeout
  judge: note
  levels: [ERROR]
  message: 'Heartbeat timeout|Failed to re-register'
  why: a node that cannot send heartbeats to all of its peers is dropped from their broker lists
- name: slow
  judge: note
  levels: [WARN]
  target: meta_service::raft
  message: 'Raft (server handler is slow|write (timed out|failed))'
  why: the node was short of CPU time, has a slow disk, or could not reach a majority

# --- normal operation ---------------------------------------------------------------------------

- name: state-loaded
  judge: benign
  message: 'get_initial_state vote=T(?P<term>\d+).* last_applied=(T\d+-N\d+-)?(?P<last_applied>\d+|None)'
- name: elections-and-joins
  judge: benign
  levels: [WARN]
  target: openraft::core::raft_core
  message: 'will be ignored because vote changed|membership_log_id changed'
- name: asked-for-by-clients
  judge: benign
  levels: [WARN, ERROR]
  message: 'CLIENT_ERROR|SERVER_ERROR: GET /health/ready|tls handshake eof'
- name: topics-and-segments
  judge: benign
  levels: [WARN]
  message: 'Failed to write system topic|ISR maintain|Skipping segment|UpdateSegmentIsr|marked Unavailable|AMQP recovery|reconcile batch|recv_reset'
  why: a topic is unavailable until the nodes that host it are up
- name: call-rejected
  judge: benign
  levels: [WARN]
  target: grpc_clients::utils
  message: 'rejected the request|forward error|not the current leader'
  why: the node is not the leader, no leader has been elected yet, or the request was invalid

# --- expected during a fault ---------------------------------------------------------------------

- name: peer-not-reachable
  judge: benign
  levels: [WARN, ERROR]
  message: '(Peer |target=|AppendEntries \d+->|^retry_call [^:]+: (redirected leader )?)(?P<peer>[\w.:-]+)'
  during: peer-away
- name: some-peer-not-reachable
  judge: benign
  levels: [WARN, ERROR]
  message: 'Unreachable node|backoff_drain_events|OneshotConsumer'
  during: fault
- name: leader-not-reachable
  judge: benign
  levels: [WARN, ERROR]
  message: 'Grpc call of the node failed.*(transport::Error|service is currently unavailable|has to forward request to|raft stopped)'
  during: fault
  why: a request to the meta service, such as storing a client's session, fails until another leader is reachable
- name: retried
  judge: benign
  levels: [WARN, ERROR]
  message: 'RPC( to \S+)? timed out|Heartbeat failed for node'
  during: fault
  why: the sender repeats the request
- name: stopping
  judge: benign
  levels: [WARN, ERROR]
  message: 'channel closed|was cancelled|Failed to stop the acceptor thread|core_result=Err\(Stopped\)'
  during: away
- name: state-query-abandoned
  judge: benign
  message: 'with_raft_state: to-Raft tx send error'
  during: away
  why: a request for the Raft state was cancelled while the starting node was busy, for example with a snapshot
