"""A simulator of one RobustMQ broker, for use where the real ``broker-server`` is not available.

The simulator runs real Raft elections and replication over TCP, and stores its log on disk. It
imitates the real broker's command line, configuration file, ports, admin API, metrics and log
lines. It does not carry MQTT or any other client messages.

raftfleet packs this package into one executable file, and installs and runs that file in place of
the real binary. The host needs only Python 3.11 or newer, so this package must not import the rest
of raftfleet.

The simulator reads the same ``server.toml`` as the real broker. Settings that exist only in the
simulator are environment variables:

``RAFTFLEET_SIMULATOR_PRESET``
    Selects the timing. ``head`` (the default) starts an election 30-40 s after the leader fails,
    like the current RobustMQ. ``seed`` imitates an older RobustMQ with election timeouts of
    1.5-3 s. ``fast`` shortens the delays for tests.
``RAFTFLEET_SIMULATOR_ELECTION``, ``RAFTFLEET_SIMULATOR_LEASE`` and so on
    Each overrides the timing parameter of that name in ``presets.py``. Write a range as ``1.5-3``.
``RAFTFLEET_SIMULATOR_DEFECTS``
    Enables simulated bugs from ``defects.py``, as a comma-separated list. The default is none.
``RAFTFLEET_SIMULATOR_SEED``
    Makes the simulator's random timing repeatable. The value is any text.
"""

# Known differences between the simulator and the real broker
#
# Raft:
# * The simulator lets only a candidate change its vote within a term. The real broker lets any
#   voter do so, and therefore occasionally has two leaders in one term (see raft_core.py).
# * The simulator sends a snapshot in one piece and writes no .meta files. With the simulated bug
#   snapshot-imports-nothing, a restarted simulator finds the snapshot that it installed. The real
#   broker finds no snapshot and builds a new one.
# * The simulator keeps its state machine in memory. After a restart, it loads the snapshot and
#   replays the later log entries.
# * The simulator takes a snapshot 5-30 ms after it is due, like the real broker on an idle machine.
#   Installing a snapshot blocks the whole simulator, not just one Raft group (for 0.5 s with the
#   fast preset).
# * The simulator promotes a learner once the learner has the whole log. The real broker promotes a
#   learner that is fewer than 5,000 entries behind. The simulator processes membership changes one
#   at a time.
# * The simulator uses its own protocol on the gRPC port, which imitates HTTP/2's shared
#   connections, cancelled calls and keepalives. It never closes a connection because of too many
#   cancelled calls. Its connection attempt ends with the call. The real broker's attempt continues,
#   and can make the next call fail.
# * After a partition heals, the partitioned simulator's connections recover with the next call. The
#   real broker's connections took 26 s to recover, so its node lists and "Heartbeat timeout" log
#   lines stay wrong for longer.
# * A restarted simulated leader sends heartbeats to peers that it has not reached yet. The real
#   broker only retries sending log entries to such peers.
# * On a full disk, the simulator stops the Raft group that could not write. The real broker
#   keeps writing its log, and stops the group at its next snapshot.
#
# Cluster:
# * A restart of the simulator adds two metadata entries: a readiness key and the node's
#   registration. The real broker also moves segment leaders, which adds about eight entries and a
#   cache update.
# * If three new nodes start simultaneously, one node can bootstrap while the other two try to join
#   each other and exit. The simulated node that bootstrapped keeps running. In the one recorded
#   case, the real broker that bootstrapped exited too.
# * The real broker always has the bug cache-gap (see defects.py). The simulator has it only when it
#   is enabled. Otherwise the simulator also updates its cache from the local state machine, and a
#   restarted leader queues its cache updates instead of failing the write.
#
# Interfaces of the simulator:
# * The messaging ports only accept connections and keep them open. Nothing is written to $SYS
#   topics, and the broker's inner (system) topics are only names in the log.
# * TLS files must exist but are not read, and no port uses TLS.
# * The admin API supports login, info, health, config/get, node/leave and tenants. /mcp identifies
#   the simulator, and other paths return 404.
# * gRPC-web supports ClusterStatus, ListTenant, NodeList, Get, Exists, Set and Delete.
# * /metrics has only the Raft series and the MQTT connection count.
# * ROBUST_MQ_SERVER_* variables are ignored. Configuration values are checked only for their type,
#   and engine is the only role that has an effect.
# * /proc/PID/exe is the Python interpreter. The process uses 25 MB of memory instead of 565 MB.
#
# Timing and logs of the simulator:
# * Startup steps and exits take a uniformly random time within the range that was measured on the
#   real broker. The real broker's occasional slow first start (1.5 s) is not imitated.
# * The banner differs, and openraft lines below INFO are not written. Lines about membership steps,
#   startup state, segments, storage threads, delay tasks and protocol brokers are missing.
# * Error messages that were never recorded from the real broker are guesses. They cover a busy
#   gRPC, MQTT, NATS or AMQP port, a value of the wrong type, an empty key, a locked data directory,
#   and valid JSON bodies of the wrong shape.
