"""The interface that an adapter implements so that raftfleet can test a product.

An adapter derives from `System` and implements `ports` and `status`. That is enough for raftfleet
to observe a cluster. The adapter can also provide optional components as attributes, such as
`writes` and `logs`. If a component is missing, the checks that need it are skipped or inconclusive,
and the report names the component.

docs/examples/my_etcd.py is a minimal adapter. `raftfleet.testing.system_contract` tests that an
adapter conforms to this interface.
"""

from __future__ import annotations

import time
from dataclasses import dataclass, field
from pathlib import PurePosixPath
from types import MappingProxyType
from typing import TYPE_CHECKING, Protocol, TypeAlias, TypeVar, runtime_checkable

from raftfleet.errors import TaskError
from raftfleet.journal.values import VoteOrder, Votes
from raftfleet.redaction import mask_log

if TYPE_CHECKING:
    from collections.abc import Collection, Mapping, Sequence
    from datetime import tzinfo
    from pathlib import Path

    from raftfleet.journal import Recorder
    from raftfleet.journal.log_rules import LogRule
    from raftfleet.journal.tuning import Setting
    from raftfleet.journal.values import GroupStatus, Interval, MayLose, NodeIdentity, Port, Timing
    from raftfleet.transport.protocol import Command

    from .listener import Listener
    from .queries import Query, Request, Response
    from .watches import ResponseStream, Subscription

__all__ = [
    "JOINS",
    "MARKER",
    "OUTPUT",
    "PARTS",
    "UNUSED_KEY",
    "Access",
    "AccessError",
    "Ack",
    "AfterStart",
    "Answer",
    "Artifact",
    "CasMismatch",
    "Codec",
    "CompactedError",
    "Deploy",
    "Digests",
    "Discovery",
    "ExitTimes",
    "FastWrites",
    "LeaderlessWatches",
    "Leadership",
    "Listing",
    "Locks",
    "Logs",
    "MaintenanceOperation",
    "Membership",
    "Node",
    "Peers",
    "Problem",
    "Reads",
    "Recording",
    "Refused",
    "RunningProcess",
    "SeenStatus",
    "Setup",
    "Store",
    "StoreDigest",
    "StreamingAccess",
    "Swaps",
    "Switchover",
    "System",
    "Timings",
    "Unknown",
    "UnsentError",
    "Watches",
    "WriteOutcome",
    "Writes",
    "needed",
]

Part = TypeVar("Part")

MARKER = ".raftfleet"
"""The file that marks a directory as managed by raftfleet. Unmarked directories are never wiped."""

JOINS = PurePosixPath("config/joins")
"""A flag file that makes a node without data join its cluster instead of bootstrapping a new one.

The path is relative to the node's installation directory. raftfleet creates the file when it adds a
wiped node back to the cluster, and removes it at the next wipe. If the product needs a start option
to join, the adapter's start command must test for this file.
"""

UNUSED_KEY = "raftfleet-nothing"
"""A key that is never written. It is used to test permissions."""

OUTPUT = "(output)"
"""A special log file path that stands for the stdout and stderr of the node's process."""


class AccessError(Exception):
    """A node's API returned no usable response. The message gives the reason.

    Adapters also raise this for malformed responses. Any other exception aborts the drill as an
    internal error in the adapter.
    """


class UnsentError(AccessError):
    """No connection could be established, so no part of the request was sent."""


class CompactedError(AccessError):
    """A watch cannot continue, because the node has discarded the revisions that it needs."""


@dataclass(frozen=True, slots=True)
class Answer:
    """An HTTP response. Header names are in lower case."""

    status: int
    headers: Mapping[str, str]
    body: bytes


@dataclass(frozen=True, slots=True)
class Ack:
    """A write that was acknowledged."""


@dataclass(frozen=True, slots=True)
class Refused:
    """The outcome of a write that was rejected and definitely had no effect.

    ``leader`` is the id or address:port of the leader, if the response redirected the client to it.
    """

    reason: str
    leader: str = ""


@dataclass(frozen=True, slots=True)
class Unknown:
    """A write with an indeterminate outcome: it may have been applied, or may be applied later."""

    reason: str


@dataclass(frozen=True, slots=True)
class CasMismatch:
    """A compare-and-swap or lock operation had no effect because its precondition was false."""


WriteOutcome: TypeAlias = Ack | Refused | Unknown
"""The outcome of a write from the client's point of view."""


@dataclass(frozen=True, slots=True)
class Node:
    """A cluster node and its settings from the inventory.

    ``home`` is its installation directory on the host. ``variables`` holds its inventory variables
    for the adapter, with templates already rendered.
    """

    identity: NodeIdentity
    home: PurePosixPath
    variables: Mapping[str, object] = field(default_factory=dict)

    @property
    def name(self) -> str:
        """The node's name: its inventory host name."""
        return self.identity.name


class Access(Protocol):
    """A connection to one node's API, either direct or through SSH (see `cluster/api/`)."""

    node: Node

    @property
    def over_loopback(self) -> bool:
        """Whether the node sees requests as coming from its own host (the loopback interface)."""
        ...

    def request(
        self,
        port: str,
        method: str,
        path: str,
        *,
        timeout: float,
        body: bytes = b"",
        headers: Mapping[str, str] | None = None,
    ) -> Answer:
        """Send an HTTP request and return the response. ``port`` is a name from `System.ports`.

        A response with an error status is returned like any other. Raises `AccessError` if no
        response arrives within ``timeout`` seconds, and `UnsentError` if the connection cannot be
        established. Requests are never retried.
        """
        ...

    def ask(self, question: Query, *, timeout: float) -> Response:
        """Send one HTTP, TCP or client program query to the node, and return the response.

        Raises `AccessError` if no response arrives within ``timeout`` seconds, and `UnsentError` if
        the connection cannot be established.
        """
        ...

    def latest(self, questions: Sequence[Query], *, timeout: float) -> Sequence[Response]:
        """Poll a node from its own host, and wait for the next response to each query.

        The first call starts a helper process on the host, which repeats the queries. The helper
        reports a changed response immediately, and an unchanged response a few times per second.
        The result has one response per query, in the same order.

        Raises `AccessError` if the first query in ``questions`` failed or nothing arrived within
        ``timeout`` seconds. A failure of any other query is reported in its `Response.error`.
        """
        ...


@runtime_checkable
class StreamingAccess(Access, Protocol):
    """A connection to one node's API that can also receive an endless HTTP response."""

    def stream(
        self, port: str, path: str, body: bytes, headers: Mapping[str, str], *, timeout: float
    ) -> ResponseStream:
        """Send a POST request on a new connection to the named port. Raises `AccessError`."""
        ...


@dataclass(frozen=True, slots=True)
class Artifact:
    """A file to upload to a node's installation directory, such as the server binary.

    Attributes:
        source: A path on the controller, or the file's content.
        digest: The file's SHA-256 in hex.
        architecture: The CPU architecture that the host must have (``uname -m``), or None for any.
        interpreted: Whether the file is a script instead of a compiled binary.
    """

    source: Path | bytes
    target: PurePosixPath
    mode: int
    size: int
    digest: str
    architecture: str | None = None
    interpreted: bool = False


@dataclass(frozen=True, slots=True)
class Problem:
    """A reason why a node cannot run on its host, with a hint on how to fix it."""

    message: str
    hint: str


@dataclass(frozen=True, slots=True)
class SeenStatus:
    """A node's Raft status, with the time interval in which the node reported it.

    The interval runs from ``asked`` (before the request) to ``answered`` (after the response), in
    seconds on the controller's monotonic clock. If the node's host sent the request, ``host_time``
    is the same interval in seconds since that host booted.
    """

    groups: Mapping[str, GroupStatus]
    asked: float
    answered: float
    host_time: Interval | None = None


class Recording(Protocol):
    """A drill that another tool recorded, loaded into memory for `raftfleet import`."""

    @property
    def id(self) -> str:
        """The id of the recorded drill."""
        ...

    def write_journal(self, recorder: Recorder) -> None:
        """Convert the recording to journal events and write them to ``recorder``."""
        ...


class System(Protocol):
    """Base class for adapters, which connect raftfleet to a product such as etcd.

    A subclass must implement `ports` and `status`. Everything else is optional.

    Methods that take an `Access` call a node's API, and must finish all their requests within
    ``timeout`` seconds. All other methods are pure functions of their arguments. They are allowed
    to read files on the controller, but never contact a host. A single adapter instance serves all
    nodes and is called from several threads concurrently.
    """

    name: str
    groups: tuple[str, ...]
    """The Raft groups of a default installation, most important first.

    `status` returns the Raft groups that a running node really has.
    """
    dynamic_groups: bool = False
    """Whether `status` also returns Raft groups that come and go, such as one per partition or queue.

    Every node reports the Raft groups in `groups`. It reports any other Raft group only while it
    holds a replica, with all replicas as ``voters``. See docs/guides/write-an-adapter.md.
    """
    vote_order: VoteOrder = VoteOrder.TERM
    """How the Raft library compares votes. Some libraries allow several leaders in one term."""
    answers_alone: bool = True
    """Whether a started node responds to status requests even without a quorum."""
    logs_when_idle: bool = True
    """Whether even an idle node logs every minute, so that a long gap means missing log lines."""
    log_rules_in: str = ""
    """The place, shown in hints, where users can add a rule that marks a log line as harmless."""
    port_variables: tuple[str, ...] = ()
    """The inventory variables that set a node's ports. Errors about unreachable nodes name them."""
    secret_variables: tuple[str, ...] = ()
    """The inventory variables whose values are masked in all output, such as passwords.

    A key inside a variable is written with dots, as in ``toy_config.admin.password``.
    """
    required_variables: tuple[str, ...] = ()
    """The variables for which no default is safe, because the quorum guard or a verdict uses them.

    A drill is inconclusive unless the inventory sets them or `own_settings` returns them.
    """
    timing_variables: tuple[str, ...] = ()
    """The variables for timeouts that `discovery` reads. A drill warns if it has to assume them."""
    access_hint: str = ""
    """A sentence for the user on what to check if a running node does not respond to requests."""
    reads_environment: bool = True
    """Whether `discovery` needs the environment variables of a node's process."""
    needs_config_files: bool = True
    """Whether it is an error if `discovery` cannot read a node's configuration files."""
    asked_by_host: bool = False
    """Whether status is polled on the node's host (`Access.latest`), which requires python3 there."""
    poll_period: float = 0.0
    """The minimum seconds between two status polls of a node, if a poll is costly for the product."""
    says_when_stuck: bool = False
    """Whether `status` can report that a failover is impossible (`GroupStatus.no_failover`)."""
    stop_needs_quorum: bool = False
    """Whether a node's graceful shutdown hangs unless the first Raft group has a quorum."""
    stop_signal: str = "TERM"
    """The signal that stops a node gracefully, used unless a stop command is configured."""
    begins: bool = False
    """Whether a fully stopped cluster can only be restarted by bootstrapping one node first."""
    inapplicable: tuple[str, ...] = ()
    """Optional components that do not apply to the product. Checks that need them are omitted.

    For example, `listing` does not apply if nodes never list keys from a cache.
    """
    processes: tuple[str, ...] = ()
    """The binaries of a node whose processes can outlive each other, or empty for a single process.

    The binary that the node's service starts comes first.
    """
    discards: bool = False
    """Whether a node can roll back already applied entries when it follows a new leader."""
    discards_late: bool = False
    """Whether a follower can report a new leader's term first, and roll entries back afterwards."""
    forwards_reads: bool = False
    """Whether followers forward `Writes.read` to the leader, so that their own data is never read."""
    rejoins_with_data: bool = False
    """Whether a removed node is added back by `Membership.promote` alone, running and not wiped."""
    why_lacking: Mapping[str, str] = MappingProxyType({})
    """Maps the name of each unimplemented optional component to an explanation for the user.

    The explanation for ``timing`` is also shown if that component exists but cannot determine a
    node's election timing.
    """
    choosers: tuple[str, ...] = ()
    """The external coordination services that can elect the leader, such as etcd for Patroni."""
    uses_watchdog: bool = False
    """Whether a node might open a Linux watchdog device when it becomes leader."""
    keeps_learners: bool = False
    """Whether a node can stay a learner. If not, a started node is up only once it is a voter."""
    learners_serve_clients: bool = True
    """Whether a learner accepts or redirects writes. If not, the workload sends it none."""
    driver: str = ""
    """The name of the built-in driver that client endpoints use by default, such as ``redis``."""
    messaging: Mapping[str, Listener[Node]] = MappingProxyType({})
    """The messaging clients with which drills can produce and consume messages, by name."""
    writes_cover: str = ""
    """The part of a broker that `writes` exercises, such as "the meta service", for verdicts."""
    watchers_in: str = ""
    """The inventory variable that lists the addresses of external voters, such as Sentinels."""

    writes: Writes | None = None
    reads: Reads | None = None
    swaps: Swaps | None = None
    locks: Locks | None = None
    fast_writes: FastWrites | None = None
    watches: Watches | None = None
    leadership: Leadership | None = None
    store: Store | None = None
    digests: Digests | None = None
    listing: Listing | None = None
    peers: Peers | None = None
    membership: Membership | None = None
    logs: Logs | None = None
    timing: Timings | None = None
    deploy: Deploy | None = None
    discovery: Discovery | None = None
    setup: Setup | None = None
    after_start: AfterStart | None = None
    switchover: Switchover | None = None
    maintenance: Sequence[MaintenanceOperation] = ()

    def node_id(self, name: str, variables: Mapping[str, object]) -> str:
        """Return the id that the product uses for the node on this inventory host.

        Returns "" if the id cannot be derived and the inventory has to set ``raft_node_id``.
        """
        del name
        return str(variables.get("raft_node_id") or "")

    def ports(self, node: Node) -> Sequence[Port]:
        """Return all ports of the node, including those of sidecars such as a Redis Sentinel.

        A running node must listen on every returned port except the sidecar ports. A network
        partition blocks all returned ports.
        """
        ...

    def status(self, at: Access, *, timeout: float) -> Mapping[str, GroupStatus]:
        """Return the status of each Raft group as this node sees it, without asking its peers.

        The status must refer to nodes by the ids that `node_id` returns. Drills call this up to 50
        times per second for each node. They report a product bug if a log index decreases, or if
        ``last_applied`` exceeds ``last_log``. Raises `AccessError` if the node does not respond.
        """
        ...

    def check_allowed(self, at: Access, *, writes: bool, timeout: float) -> None:
        """Verify that the credentials permit a drill's requests, without changing anything.

        Write permission is checked only if ``writes`` is set. A denied request raises
        `AuthenticationError` or another `RaftfleetError`, with a hint. `AccessError` means that the
        check could not be completed. The default implementation reads the status and one key.
        """
        until = time.monotonic() + timeout
        self.status(at, timeout=timeout)
        if writes and self.writes:
            self.writes.read(at, [UNUSED_KEY], timeout=max(0.001, until - time.monotonic()))

    def latest_status(self, at: Access, *, timeout: float) -> SeenStatus | None:
        """Wait for the node's next status report from a polling process on the node's host.

        Implement this with `Access.latest`. The default returns None, and raftfleet then polls
        `status` from the controller instead. Raises `AccessError`.
        """
        del at, timeout
        return None

    def version(self, at: Access, *, timeout: float) -> str:
        """Return the product version that a node runs, or "" if the product does not report it.

        Raises `AccessError`.
        """
        del at, timeout
        return ""

    def cluster_id(self, at: Access, *, timeout: float) -> str:
        """Return an ID that only the nodes of one cluster share, or "" if the product has none.

        `raftfleet init` uses it to tell several clusters of a product apart. Raises `AccessError`.
        """
        del at, timeout
        return ""

    def is_simulated(self, at: Access, *, timeout: float) -> bool:
        """Return whether a node runs a simulator instead of the real product. The default is False.

        Reports and metrics label simulated nodes. Implementations must not raise, even if the node
        is down.
        """
        del at, timeout
        return False

    def watchdog_device(self, config: Mapping[str, object]) -> str:
        """Return the path of the Linux watchdog device that a node opens as leader, or "" if none.

        ``config`` is the node's parsed YAML configuration file, or is empty if the file cannot be
        read. raftfleet assumes that the last argument of the node's command line is that file's
        path.
        """
        del config
        return ""

    def version_to_deploy(self, node: Node) -> str:
        """Return the product version that a deployment would install on a node, or "" if unknown."""
        del node
        return ""

    def no_way_back(self, old: str, new: str) -> str:
        """Return why a cluster on version ``new`` cannot be downgraded to ``old``, or "" if it can.

        The default implementation returns "".
        """
        del old, new
        return ""

    def allow_way_back(self, at: Access, version: str, *, timeout: float) -> str:
        """Prepare a fully upgraded cluster for a downgrade to ``version``.

        Returns "" if the node is ready to be downgraded, and otherwise the reason why it is not.
        raftfleet repeats the call until each node is ready. The default implementation returns "".
        Raises `AccessError`.
        """
        del at, version, timeout
        return ""

    def tunable_settings(self, node: Node, version: str) -> Sequence[Setting]:
        """Return the product settings that raftfleet gives tuning advice on, such as a timeout.

        Each entry has the node's current value and, if a change is advisable, a proposed value.
        ``version`` is the node's product version, or "" if it is unknown. The default is no
        settings.
        """
        del node, version
        return ()

    def own_settings(self, at: Access, *, timeout: float) -> Mapping[str, object]:
        """Return the settings that a running node reports, in the form of inventory variables.

        Variables that are set in the inventory take precedence. The default is no settings. Raises
        `AccessError`.
        """
        del at, timeout
        return {}

    def chosen_on(self, at: Access, *, timeout: float) -> Mapping[str, Sequence[str]]:
        """Ask a node for the addresses of the external service that elects its leader.

        For example, a Patroni node yields ``{"etcd": addresses}``. The key must be a product name
        listed in the adapter's `choosers` attribute. The default is an empty result, which means
        that the nodes elect their leader themselves. Raises `AccessError`.
        """
        del at, timeout
        return {}

    def clean_up(self, at: Access, *, timeout: float) -> WriteOutcome:
        """Remove the objects that were created to hold test writes, such as a database table.

        raftfleet calls this after it has removed its test keys. An object that still contains other
        data must be kept. The default implementation does nothing.
        """
        del at, timeout
        return Ack()

    def check(self, nodes: Sequence[Node]) -> None:
        """Validate the settings of a cluster's nodes, and raise `UsageError` if they cannot work.

        This runs before any host is changed. Typical mistakes are unknown keys, wrong types, and a
        port or path used twice on one machine. The error should include the node, the key and the
        closest valid spelling (see `raftfleet.systems.setting_errors`). The default implementation
        accepts all settings.
        """
        del nodes

    def may_begin(self, at: Access, *, timeout: float) -> int | None:
        """Return a stopped node's replication position, to choose which node to start first.

        When all nodes are stopped, the node with the highest position bootstraps the cluster. None
        means that this node cannot do so. Raises `AccessError`.
        """
        del at, timeout
        return None

    def begin_command(self, node: Node, service: str) -> str:
        """Return the shell command that starts the first node of a fully stopped cluster.

        ``service`` is the name of the node's systemd unit.
        """
        del node, service
        return ""

    def start_timeout(self, node: Node) -> float | None:
        """Return the seconds that a started node is given to become ready, or None for the default."""
        del node
        return None

    def may_lose(self, node: Node) -> MayLose | None:
        """Return which acknowledged writes the product is allowed to lose in a failover.

        This depends on the node's configuration, for example on whether replication is
        asynchronous. None means that no loss is allowed.
        """
        del node
        return None

    def may_forget(self, node: Node) -> MayLose | None:
        """Return which acknowledged writes the product is allowed to lose in a power failure.

        This depends on the node's configuration, for example on whether writes are flushed to disk.
        None means that no loss is allowed.
        """
        del node
        return None

    def data_folder(self, node: Node) -> str:
        """Return the path of the node's data directory, or "" if its settings do not specify one.

        For a node in a container, this is the path inside the container. The default is the first
        path from `Deploy.data_paths`.
        """
        return str(self.deploy.data_paths(node)[0]) if self.deploy else ""

    def other_data_folders(self, node: Node) -> Sequence[str]:
        """Return the node's further data directories, such as one for its write-ahead log.

        Disk faults affect the file systems of all data directories. The default is the remaining
        paths from `Deploy.data_paths`.
        """
        return [str(path) for path in self.deploy.data_paths(node)[1:]] if self.deploy else ()

    def data_size(self, at: Access, *, timeout: float) -> int | None:
        """Return the size of the node's data in bytes, or None (the default) if it is unknown.

        Drills compare replicas by hashing their data, and skip that step if this size is large.
        Raises `AccessError`.
        """
        del at, timeout
        return None

    def votes(self, node: Node) -> Votes:
        """Return the node's configured quorum rules for leader elections and for writes.

        By default the nodes elect the leader themselves, and a write must reach a majority of them.
        """
        del node
        return Votes()

    def logs_in(self, zone: tzinfo) -> Logs | None:
        """Return the log parser (a `Logs`) to use for a host in the given time zone.

        Override this if the product logs local time without an offset. The default ignores the
        zone.
        """
        del zone
        return self.logs

    def redact(self, text: bytes) -> bytes:
        """Mask the secrets in a log or configuration file, or in a fragment of such a file.

        This masks the values of secret variables, private keys and settings such as `password = x`.
        To mask more, override it and also call this implementation. Line breaks must be preserved.
        """
        return mask_log(text.decode(errors="surrogateescape")).encode(errors="surrogateescape")

    def recording(self, folder: Path) -> Recording | None:
        """Load a drill that another tool recorded in ``folder``, for `raftfleet import`.

        Returns None if the directory holds no recording of this product. Raises
        `raftfleet.errors.SourceError` if the recording is corrupt.
        """
        del folder
        return None


PARTS = ("writes", "store", "digests", "listing", "peers", "membership", "logs", "timing", "deploy")
"""The optional adapter components that raftfleet lists as missing if they are not implemented."""


def needed(part: Part | None, name: str, system: System) -> Part:
    """Return ``part``, an optional adapter component that a task requires.

    Raises `TaskError` if ``part`` is None, which means that the adapter does not implement it.
    """
    if part is None:
        raise TaskError(
            f"the adapter of {system.name} does not implement `{name}`, which this task needs",
            hint=f"remove the task, or add `{name}` to the adapter as docs/guides/write-an-adapter.md explains",
        )
    return part


class Writes(Protocol):
    """An optional adapter component that sends test writes and reads them back from each replica.

    Attributes:
        kinds: The supported kinds of write. ``register`` overwrites the same key many times.
            ``create`` writes a new key once.
        log_keeps: The number of log entries by which a node can lag and still catch up without a
            snapshot, or None if unknown.
    """

    kinds: tuple[str, ...]
    log_keeps: int | None

    def write(self, at: Access, kind: str, key: str, value: str, *, timeout: float) -> WriteOutcome:
        """Write a value to a key through this node. Implementations must not retry or raise.

        A follower is allowed to forward the write, or to refuse it and report the leader. Return
        `Unknown` if no response arrives, and `Refused` if the request was never sent
        (`UnsentError`).
        """
        ...

    def remove(self, at: Access, kind: str, key: str, *, timeout: float) -> WriteOutcome:
        """Delete a test key. Deleting a key that does not exist must succeed and return `Ack`."""
        ...

    def read(self, at: Access, keys: Sequence[str], *, timeout: float) -> Mapping[str, str | None]:
        """Read keys from the node's local data, even if stale. A missing key maps to None.

        Drills read several batches concurrently, so use one request per batch if possible. Most
        products forward reads to the leader unless a local read is requested (``serializable`` in
        etcd). On failure, raise `AccessError`, because an empty result would be reported as lost
        writes.
        """
        ...


class Codec(Protocol):
    """Builds the load generator's requests to one node and interprets the responses, without I/O.

    A codec is pickled and sent to the load generator's process. Keys and values contain only
    letters, digits, "-" and "_". A response is passed as its HTTP status (0 for TCP) and its body.
    """

    @property
    def batch(self) -> int:
        """The maximum number of keys in one request to read or delete keys."""
        ...

    def write(self, key: str, value: str) -> Request:
        """Return the request that stores a value under a key."""
        ...

    def write_outcome(self, status: int, body: bytes) -> WriteOutcome:
        """Return whether a response acknowledges a write, refuses it, or leaves its outcome unknown."""
        ...

    def read(self, keys: Sequence[str]) -> Request:
        """Return the request that reads keys from the node's local data."""
        ...

    def values(self, keys: Sequence[str], status: int, body: bytes) -> Mapping[str, str]:
        """Return the value of each key that a read found. Raise `AccessError` if the read failed."""
        ...

    def remove(self, keys: Sequence[str]) -> Request:
        """Return the request that deletes keys. It must also succeed for keys that do not exist."""
        ...

    def remove_outcome(self, status: int, body: bytes) -> WriteOutcome:
        """Return `Ack` if a response confirms that keys were deleted."""
        ...


class FastWrites(Protocol):
    """An optional adapter component for write rates that one thread per write cannot reach.

    The load generator is a separate process with an event loop, so it cannot call an adapter's
    blocking methods. This component supplies a `Codec` instead.
    """

    def codec(self, at: Access) -> Codec | None:
        """Return the load generator's codec for a node, or None if it cannot write to that node.

        This is called several times per second and must not send a request. A codec that differs
        from the previous result replaces it, for example after an authentication token was renewed.
        """
        ...

    def quota(self, at: Access, *, timeout: float) -> int | None:
        """Return a node's storage quota: the data size in bytes at which it rejects writes.

        The quota is compared with `System.data_size`. Returns None if the product has no storage
        quota. Raises `AccessError`.
        """
        ...


class Setup(Protocol):
    """An optional adapter component that creates an object for drills to write to, such as a stream.

    If the object is missing, a drill creates it before it observes the cluster, and removes it
    afterwards. ``name`` describes it in messages. The methods raise `AccessError`.
    """

    name: str

    def is_missing(self, at: Access, *, timeout: float) -> bool:
        """Return whether the container for a drill's test data, such as a message stream, is missing."""
        ...

    def create(self, at: Access, nodes: int, *, timeout: float) -> None:
        """Create the object that drills write to, such as a stream, in a cluster of ``nodes`` nodes.

        The call must also succeed if the object already exists.
        """
        ...

    def remove(self, at: Access, *, timeout: float) -> None:
        """Delete the temporary object that a drill wrote to, such as a stream.

        The call must also succeed if the object no longer exists.
        """
        ...


class Reads(Protocol):
    """An optional adapter component for linearizable reads, for systems that guarantee them.

    Without it, drills read each node's local data and accept that a lagging node returns old
    values.
    """

    def latest(
        self, at: Access, keys: Sequence[str], *, timeout: float
    ) -> Mapping[str, str | None]:
        """Read keys through this node with a linearizable read. A missing key maps to None.

        Raises `AccessError`, for example if the node cannot confirm that it is up to date.
        """
        ...


class Swaps(Protocol):
    """An optional adapter component for atomic compare-and-swap, for systems that guarantee it.

    Drills always verify the results of successful swaps. They verify failed swaps only if the
    adapter also implements linearizable reads (`Reads`).
    """

    @property
    def replaces(self) -> bool:
        """Whether compare-and-swap can replace a key's value, and not only create a missing key."""
        ...

    def swap(
        self, at: Access, key: str, expected: str | None, value: str, *, timeout: float
    ) -> WriteOutcome | CasMismatch:
        """Atomically set a key if its value is ``expected``, where None means that the key is absent.

        Return `CasMismatch` if it has another value. Implementations must not raise.
        """
        ...


class Locks(Protocol):
    """An optional adapter component for lease-based exclusive locks.

    ``holder`` is a number that uniquely identifies the client. The methods never raise.
    """

    seconds: float
    """The minimum time for which a lock stays valid after it is acquired or renewed."""

    def take(
        self, at: Access, lock: str, holder: int, *, timeout: float
    ) -> WriteOutcome | CasMismatch:
        """Acquire the lock through this node. Return `CasMismatch` if another client holds it."""
        ...

    def renew(
        self, at: Access, lock: str, holder: int, *, timeout: float
    ) -> WriteOutcome | CasMismatch:
        """Renew the lock's lease. Return `CasMismatch` if the lease has expired."""
        ...

    def release(self, at: Access, lock: str, holder: int, *, timeout: float) -> WriteOutcome:
        """Release the lock."""
        ...


class Watches(Protocol):
    """An optional adapter component that subscribes to the changes of keys."""

    def open(
        self, at: StreamingAccess, prefix: str, after: int | None, *, timeout: float
    ) -> Subscription:
        """Watch the keys that begin with ``prefix``, for all revisions above ``after``.

        If ``after`` is None, the watch begins after the node's latest revision. Raises
        `AuthenticationError` if the user is not permitted to watch, and otherwise `AccessError`.
        """
        ...


@runtime_checkable
class LeaderlessWatches(Protocol):
    """An optional extension of `Watches`, for a product whose watches can outlast the leader."""

    def open_leaderless(
        self, at: StreamingAccess, prefix: str, after: int | None, *, timeout: float
    ) -> Subscription:
        """Like `Watches.open`, but the watch stays open while the node has no leader."""
        ...


class Leadership(Protocol):
    """An optional adapter component with a single query that shows whether a node is leader.

    If the hosts are far from the controller, each host repeats this query to time elections
    precisely. Adapters that implement `System.latest_status` do not need it.
    """

    def query(self, at: Access) -> Query:
        """Build, but do not send, the query that asks a node whether it is leader.

        The query has to include the current credentials, such as an authentication token.
        """
        ...

    def groups(self, response: Response) -> Collection[str]:
        """Return the Raft groups that a node leads, given its response to `Leadership.query`.

        Raises `AccessError` if the response is an error or is malformed.
        """
        ...


class Store(Protocol):
    """An optional adapter component that lists the keys in a node's local data, to compare replicas."""

    def keys(self, at: Access, prefix: str, *, timeout: float) -> Sequence[str]:
        """Return the keys in the node's local data that start with ``prefix``.

        Only write-once test keys (write kind ``create``) have to be listed. Raises `AccessError`.
        """
        ...


@dataclass(frozen=True, slots=True)
class StoreDigest:
    """A hash of a node's local data over the revisions from ``since`` to ``until``.

    ``since`` is the oldest revision that the node has not compacted away. The hashes of two nodes
    can be compared only if they cover the same revisions.
    """

    since: int
    until: int
    digest: str


class Digests(Protocol):
    """An optional adapter component that hashes a replica's whole data set, not only test keys."""

    def reached(self, at: Access, *, timeout: float) -> int:
        """Return the revision (the product's counter of data changes) that the node has applied.

        Raises `AccessError`.
        """
        ...

    def read(self, at: Access, until: int, *, timeout: float) -> StoreDigest:
        """Return the digest of the node's local data up to a revision. Raises `AccessError`."""
        ...


class Listing(Protocol):
    """An optional adapter component that lists keys as clients see them, possibly from a cache."""

    def keys(self, at: Access, prefix: str, *, timeout: float) -> Sequence[str]:
        """Return the keys starting with ``prefix`` that the node's API lists to clients.

        Only write-once test keys (write kind ``create``) have to be listed. Raises `AccessError`.
        """
        ...


class Peers(Protocol):
    """An optional adapter component that reads the product's registry of cluster nodes.

    It is for products that keep such a registry in addition to the Raft membership, for example a
    list of message brokers.
    """

    def ids(self, at: Access, *, timeout: float) -> Sequence[str]:
        """Return the ids of the nodes that this node lists as cluster members. Raises `AccessError`."""
        ...


class Membership(Protocol):
    """An optional adapter component that requests Raft membership changes from the leader.

    raftfleet retries a refused request, and confirms each change by reading the nodes' status. The
    methods are allowed to raise `AccessError`. Omit this component if nodes join the cluster
    automatically when they start.
    """

    def add_learner(self, at: Access, node: Node, *, timeout: float) -> WriteOutcome:
        """Add a stopped, empty node as a learner, which replicates the log but does not vote."""
        ...

    def promote(self, at: Access, node: Node, *, timeout: float) -> WriteOutcome:
        """Make a learner a voter."""
        ...

    def remove(self, at: Access, node: Node, *, timeout: float) -> WriteOutcome:
        """Remove a running or stopped node from every Raft group."""
        ...


class Switchover(Protocol):
    """An optional adapter component that asks the leader to transfer leadership to another node.

    raftfleet retries a refused request, and confirms the leader change from the nodes' status.

    Attributes:
        command: The product's name for the command, which plans and verdicts show.
        takes_candidate: Whether the command can name the new leader.
        needs_candidate: Whether the command has to name the new leader.
        may_lose: Whether a switchover is allowed to lose the same acknowledged writes as a failover.
    """

    command: str
    takes_candidate: bool = False
    needs_candidate: bool = False
    may_lose: bool = False

    def why_unavailable(self, at: Access, *, timeout: float) -> str:
        """Return why a node cannot be asked for a switchover, such as a missing permission, or "".

        The method must not change the cluster. Raises `AccessError`.
        """
        del at, timeout
        return ""

    def request(self, at: Access, candidate: Node | None, *, timeout: float) -> WriteOutcome:
        """Ask the leader for a switchover to ``candidate``, or to a node of the product's choice.

        Return `Refused` only if the request had no effect. Raises `AccessError`.
        """
        ...


class MaintenanceOperation(Protocol):
    """A maintenance command of a product, such as a defragmentation. It must leave no file behind.

    Attributes:
        name: A short name for plans and verdicts.
        leader_only: Whether it runs only on the leader, and not on every node.
        discards: The data that it deletes irreversibly, such as "the history of all keys", or "".
    """

    name: str
    leader_only: bool = False
    discards: str = ""

    def why_unavailable(self, at: Access, *, timeout: float) -> str:
        """Return why a node cannot run this maintenance command, such as a missing permission, or "".

        The method must not change the cluster. Raises `AccessError`.
        """
        del at, timeout
        return ""

    def run(self, at: Access, *, timeout: float) -> WriteOutcome:
        """Run the maintenance command on a node, and return `Ack` once it has completed.

        Raises `AccessError`.
        """
        ...


class AfterStart(Protocol):
    """An optional adapter component for a step that a node needs after each start, such as unsealing.

    ``name`` identifies the step in messages.
    """

    name: str

    def is_needed(self, node: Node) -> bool:
        """Return whether this node needs an extra step, such as unsealing, after each start."""
        ...

    def obstacle(self, node: Node) -> str:
        """Return why the node's post-start step, such as unsealing, would fail, or "" if it would not.

        An example is missing unseal keys. Drills then refuse to inject faults that restart nodes.
        """
        ...

    def run(self, at: Access, *, timeout: float) -> None:
        """Perform the step that a node needs after each start, such as unsealing it.

        The step must be idempotent. Raises `AccessError`, without secrets in its message.
        raftfleet then tries again.
        """
        ...


class Logs(Protocol):
    """An optional adapter component that locates and parses logs, to detect starts, exits and errors.

    ``markers`` maps event names to substrings of the log messages that indicate those events. The
    events ``shutdown_requested`` and ``terminating`` are required: an exit counts as graceful only
    if both are logged, in either order. Add ``forced`` if the product kills itself when its
    shutdown takes too long. docs/reference/description-keys.md lists the other events.
    """

    markers: Mapping[str, str]

    def files(self, node: Node) -> Sequence[str]:
        """Return globs for the node's log files, absolute or relative to its home directory.

        The constant `OUTPUT` in place of a pattern means the process's stdout and stderr.
        """
        ...

    def rules(self) -> Sequence[LogRule]:
        """Return the rules that classify log lines, for example as harmless. May be empty.

        `raftfleet.systems.log_rules.read_log_rules` reads rules from a YAML file.
        """
        ...

    def parse(self, text: bytes) -> Sequence[tuple[float, str, str, str]]:
        """Parse log text into (Unix time, level, logger name, message) records.

        Levels range from TRACE to ERROR. Colour codes and continuation lines are dropped. The text
        may start and end in the middle of a line.
        """
        ...


@dataclass(frozen=True, slots=True)
class ExitTimes:
    """The expected duration and exit status of a graceful shutdown.

    Attributes:
        bound: The time limit for the shutdown, in seconds.
        watchdog: The number of seconds after which the product aborts a slow shutdown, if it does.
        status: The process's exit status. If this is non-zero and the adapter defines no log
            messages for shutdowns, an exit with this status counts as graceful.
    """

    bound: float
    watchdog: float | None
    status: int = 0


class Timings(Protocol):
    """An optional adapter component that derives election and shutdown times from a node's settings."""

    def elections(self, node: Node) -> Timing | None:
        """Return the expected heartbeat and election times for the node, or None if unknown.

        They depend on the node's settings and on the Raft library. For example, an etcd follower
        starts an election after one to two election timeouts.
        """
        ...

    def exits(self, node: Node) -> ExitTimes:
        """Return the expected duration and exit status of the node's graceful shutdown."""
        ...


class Deploy(Protocol):
    """An optional adapter component that defines how a node is installed, configured and started.

    The adapter only returns commands and file contents. raftfleet runs and uploads them.
    """

    def home(self, name: str, variables: Mapping[str, object]) -> PurePosixPath:
        """Return the absolute path of a node's installation directory, from its variables."""
        ...

    def host_check(self, node: Node) -> Command:
        """Return a read-only command that checks whether the node can run on its host."""
        ...

    def judge_host(self, node: Node, output: str, *, running: bool = False) -> Sequence[Problem]:
        """Parse the output of the preflight command (`host_check`), and return the host's problems.

        Examples are occupied ports and a full disk. If ``running`` is true, the node itself is
        running, so its ports are expected to be in use.
        """
        ...

    def artifacts(self, node: Node) -> Sequence[Artifact]:
        """Return the files to install, starting with the executable.

        Raises `raftfleet.errors.UsageError` if a file is missing, is not an executable or has the
        wrong digest.
        """
        ...

    def files(self, node: Node, nodes: Sequence[Node]) -> Mapping[PurePosixPath, str]:
        """Return the node's configuration files, by path relative to its installation directory.

        A file whose name ends in `.env` contains environment variables, and the node's start
        command must source it.
        """
        ...

    def command(self, node: Node) -> Command:
        """Return the command that runs the node in the foreground.

        The command must use `exec`, so that the supervised process is the server and not a shell.
        """
        ...

    def as_started(self, node: Node, environment: Mapping[str, str]) -> Node:
        """Return a copy of the node with the settings that its process was actually started with.

        ``environment`` holds the environment variables deployed on the host, which can differ from
        the inventory. The result is used to compute the expected election and shutdown times.
        """
        ...

    def directories(self, node: Node) -> Sequence[PurePosixPath]:
        """Return the absolute paths of the node's directories, its installation directory first.

        raftfleet puts a `.raftfleet` file into each, to record that it manages the directory.
        """
        ...

    def data_paths(self, node: Node) -> Sequence[PurePosixPath]:
        """Return the absolute paths of the directories to empty when the node's data is wiped.

        A directory is emptied only if it contains the file `.raftfleet`, which is kept.
        """
        ...


@dataclass(frozen=True, slots=True)
class RunningProcess:
    """The command line, environment and configuration of a node that raftfleet did not deploy.

    Attributes:
        arguments: The command line, starting with the binary. For a stopped node, it is the
            command line that its next start will use.
        files: Maps the path of each configuration file to its content.
        folder: The working directory, or "" if unknown.
        started_with: The command line in the node's unit or container, if it is known. It differs
            from ``arguments`` if the process has changed its title.
    """

    arguments: Sequence[str]
    environment: Mapping[str, str]
    files: Mapping[str, str] = field(default_factory=dict)
    folder: str = ""
    started_with: Sequence[str] = ()


class Discovery(Protocol):
    """An optional adapter component that derives inventory variables from a node's running process.

    It is used for nodes that raftfleet did not deploy. ``programs`` lists the names of the
    product's binaries or, under an interpreter or JVM, of its script, module, jar or main class. A
    name can be followed by words that the command line has to contain.
    """

    programs: tuple[str, ...]

    def config_files(self, process: RunningProcess) -> Sequence[str]:
        """Return the paths of the configuration files that the process reads, if any.

        Relative paths are resolved against the process's working directory, and globs are expanded.
        The method is called again after the files were read, so that it can add included files.
        """
        ...

    def variables(self, process: RunningProcess) -> Mapping[str, object]:
        """Return inventory variables, such as the node's id and ports, derived from its process.

        Omit any variable that cannot be derived. Variables that are set in the inventory take
        precedence. `api_ca_file` and `api_server_cert_file` (the node's own certificate) are paths
        on the host. Raises `UsageError` if the node's configuration cannot be drilled.
        """
        ...


Differs = CasMismatch
"""The former name of `CasMismatch`, kept for third-party adapters."""
