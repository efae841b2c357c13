# The known defects of RobustMQ. Where the first affected release is not published, `first` is the oldest in which the defect was reproduced.
defects:
  empty-snapshot:
    symptom: a node that installs a snapshot imports none of its data
    versions: &reproduced [{first: 0.4.11, last: 0.4.11}]
    checks: [writes-survive, stores-equal]
    faults: [raft_stop, raft_kill, raft_wipe]
  incomplete-node-list:
    symptom: a node that the leader has declared dead can stay missing from the lists of nodes
    versions: *reproduced
    checks: [node-list-complete]
  duplicate-idempotent-message:
    symptom: an idempotent Kafka producer's message can be stored twice after a node fails
    versions: *reproduced
    checks: [no-duplicate-messages]
  unresponsive-after-kill:
    symptom: with messages in flight, a node can stop responding after another is killed
    versions: *reproduced
    checks: [message-flow]
    faults: [raft_kill]
