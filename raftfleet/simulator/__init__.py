"""A simulated RobustMQ node, for use where the real broker-server binary is not available.

The simulator has its own Raft implementation, with elections, replication over TCP, and votes and
log on disk. It runs the same Raft groups as the broker. It also imitates the broker's command line,
configuration file, ports, admin API, metrics and log lines.

`bundle.bundle` packs it into one executable file that needs only Python 3.9 or newer on the host.
That file is installed, started, polled and killed like the real binary. The package imports nothing
else from raftfleet.

It is configured with environment variables, so that ``server.toml`` stays identical to the
broker's:

``RAFTFLEET_SIMULATOR_PRESET``
    The timing preset: ``head`` (the default, with the current broker's elections after 30-40 s),
    ``seed`` (election timeouts of 1.5-3 s, exits in 5-7 s) or ``fast`` (for tests).
``RAFTFLEET_SIMULATOR_DEFECTS``
    A comma-separated list of bugs to enable (see `defects`). None are enabled by default.
``RAFTFLEET_SIMULATOR_SEED``
    Any text. A node's random choices then depend only on it, the node ID and the start count.
``RAFTFLEET_SIMULATOR_LEASE``, ``RAFTFLEET_SIMULATOR_ELECTION`` and so on
    Override the field of `presets.Preset` with that name. A range is written as ``1.5-3``.

The following differences from the real broker are known.

Raft:

* Within a term, only a candidate can change its vote. In the broker any voter can switch to a
  greater candidate, so a term occasionally has two leaders. Here it never does (see `raft_core`).
* A snapshot is sent in one piece, and there are no ``.meta`` files. With
  ``snapshot-imports-nothing``, a restarted node finds the snapshot that it installed, whereas the
  broker finds none and builds a new one.
* The state machine is in memory. A restart loads the snapshot and replays the log after it.
* Snapshots are taken 5-30 ms after they are due, like the broker's on an idle machine. Installing
  one blocks the whole node and not just its Raft group (for 0.5 s with the ``fast`` preset).
* A learner is promoted once it has the whole log. The broker promotes it when it is fewer than
  5,000 entries behind. Membership changes are processed one at a time.
* Nodes use a custom protocol on the gRPC port. It imitates HTTP/2's shared connections, cancelled
  calls and keepalives. The server never closes a connection after too many cancelled calls. A
  connection attempt ends with its call, whereas the broker's continues and can fail the next call.
* After a partition heals, the partitioned host's connections recover with the next call. The
  broker's took 26 s, so its node lists and ``Heartbeat timeout`` lines stay wrong for longer.
* A restarted leader sends heartbeats to peers that it has not reached yet. The broker only retries
  sending entries until it reaches them.
* A full disk stops the Raft group that could not write. The broker's behaviour is unknown.

Cluster:

* A restart adds two metadata entries: a readiness key and the node's registration. The broker also
  moves segment leaders, which adds about eight entries and a cache update.
* If three new nodes start simultaneously, one can bootstrap while the other two try to join each
  other and exit. The first keeps running here. The broker exited too, in the one recorded case.
* Without ``cache-gap``, the cached tenants and nodes also follow the local state machine, and a
  restarted leader queues its cache updates instead of failing the write. The broker has this bug.

Broker:

* No messages are carried. The protocol ports accept connections and keep them open. Nothing is
  written to ``$SYS`` topics, and inner topics are only names in the log.
* TLS files must exist but are not read, and no port uses TLS.
* The admin API supports login, info, health, ``config/get``, ``node/leave`` and tenants. ``/mcp``
  identifies the simulator, and other paths return 404.
* gRPC-web supports ClusterStatus, ListTenant, NodeList, Get, Exists, Set and Delete.
* ``/metrics`` has only the Raft series and the MQTT connection count.
* ``ROBUST_MQ_SERVER_*`` variables are ignored. Configuration values are checked only for their
  type, and ``engine`` is the only role that has an effect.
* ``/proc/PID/exe`` is the Python interpreter, and the process uses 25 MB of memory instead of 565.

Timing and logs:

* Startup steps and exits take a uniformly random time within the measured range. The broker's
  occasional slow first start, which takes 1.5 s, is not imitated.
* The banner differs, and openraft lines below INFO are not written. Lines about membership steps,
  startup state, segments, storage threads, delay tasks and protocol brokers are missing.
* Messages that were never recorded from the broker are guesses. They cover a busy gRPC, MQTT, NATS
  or AMQP port, a value of the wrong type, an empty key, a locked data directory, and valid JSON
  bodies of the wrong shape.
"""
