# Rules that classify the lines of a Kafka log. The keys are documented in raftfleet/products/robustmq/logs.yml.

# --- problems -----------------------------------------------------------------------------------

- name: fault
  judge: problem
  levels: [ERROR]
  message: '^Encountered (fatal|metadata loading|metadata publishing) fault'
  why: Kafka reported an internal fault
  next: read the exception below this line in the node's log. Stop no other node until this one is back in sync
- name: out-of-memory
  judge: problem
  message: OutOfMemoryError
  why: the JVM ran out of memory
  next: read which memory ran out in the node's log. For the heap, raise -Xmx in KAFKA_HEAP_OPTS within the host's free memory

# --- normal operation ---------------------------------------------------------------------------

- name: controller-activation
  judge: benign
  levels: [WARN]
  message: 'Performing controller activation|Attempting to close NetworkClient that has already been closed'
  why: every new active controller, and every shutdown, logs a warning
- name: topic-changed
  judge: benign
  levels: [WARN]
  message: 'Received UNKNOWN_TOPIC_(OR_PARTITION|ID) from the leader'
  why: the brokers do not apply the creation or deletion of a topic at the same moment

# --- harmless, but may explain a violation ------------------------------------------------------

- name: unclean-election
  judge: note
  message: UNCLEAN partition change
  why: a replica that was not in sync became leader, so acknowledged messages can be lost
- name: broker-fenced
  judge: note
  message: 'Fencing broker \d+.* because its session has timed out'
  why: the controller received no heartbeat from the broker within broker.session.timeout.ms
- name: slow-controller
  judge: note
  message: Exceptionally slow controller event
  why: the controller was short of CPU time, or could not reach a majority

# --- expected during a fault --------------------------------------------------------------------

- name: peer-not-reachable
  judge: benign
  levels: [WARN]
  message: 'could not be established|Error in response for fetch request'
  during: fault
- name: role-lost
  judge: benign
  levels: [WARN]
  message: 'Renouncing the leadership|This is not the correct coordinator'
  during: fault
- name: controller-changed
  judge: benign
  levels: [ERROR]
  message: 'Unexpected error handling request RequestHeader\(apiKey=(BROKER_HEARTBEAT|BROKER_REGISTRATION|CONTROLLER_REGISTRATION|ALTER_PARTITION)'
  during: fault
  why: a request reached a controller that is not active, and is sent again
