"""The protocol of an adapter: a small core, and optional parts.

An adapter derives from `System` and implements `ports` and `status`; then raftfleet can observe its
clusters. Each further part (`writes`, `store`, `logs` ...) lets drills do or check more. What needs
a missing part is skipped, or reported as missing evidence with the name of the part.

docs/examples/my_etcd.py is the smallest adapter. `raftfleet.testing.system_contract` tests
whether one does what is said here.
"""

from __future__ import annotations

import time
from dataclasses import dataclass, field
from pathlib import PurePosixPath
from types import MappingProxyType
from typing import TYPE_CHECKING, Protocol, TypeAlias, TypeVar

from raftfleet.errors import TaskError
from raftfleet.journal.values import VoteOrder, Votes

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence
    from datetime import tzinfo
    from pathlib import Path

    from raftfleet.journal import Recorder
    from raftfleet.journal.log_rules import LogRule
    from raftfleet.journal.values import GroupStatus, MayLose, NodeIdentity, Port, Timing
    from raftfleet.transport.protocol import Command

    from .queries import Query, Response

__all__ = [
    "JOINS",
    "MARKER",
    "OUTPUT",
    "PARTS",
    "UNUSED_KEY",
    "Access",
    "AccessError",
    "Ack",
    "Answer",
    "Artifact",
    "CasMismatch",
    "Deploy",
    "Digests",
    "Discovery",
    "ExitTimes",
    "Listing",
    "Locks",
    "Logs",
    "Membership",
    "Node",
    "Peers",
    "Problem",
    "Reads",
    "Recording",
    "Refused",
    "RunningProcess",
    "SeenStatus",
    "Store",
    "StoreDigest",
    "Swaps",
    "System",
    "Timings",
    "Unknown",
    "UnsentError",
    "WriteOutcome",
    "Writes",
    "needed",
]

Part = TypeVar("Part")

MARKER = ".raftfleet"
"""The file that marks a directory as raftfleet's: others are never emptied or removed."""

JOINS = PurePosixPath("config/joins")
"""The file below a node's home that is there once the node has been wiped and added to its cluster
again: without data it must join that cluster, not begin one. The next wipe removes it. Where nodes
have to be told, `Deploy.command` looks for it.
"""

UNUSED_KEY = "raftfleet-nothing"
"""A key that is never written, to ask whether we may."""

OUTPUT = "(output)"
"""In `Logs.files`: what the node's process prints, wherever its supervisor keeps that."""


class AccessError(Exception):
    """A node's API gave no usable answer; the text says what happened instead.

    Adapters raise it too, for answers that make no sense. Any other exception ends a drill as a
    defect of the adapter.
    """


class UnsentError(AccessError):
    """There was no connection, so no part of the request was sent."""


@dataclass(frozen=True, slots=True)
class Answer:
    """An HTTP answer; header names are in lower case."""

    status: int
    headers: Mapping[str, str]
    body: bytes


@dataclass(frozen=True, slots=True)
class Ack:
    """A write that was acknowledged."""


@dataclass(frozen=True, slots=True)
class Refused:
    """A write that certainly changed nothing.

    ``leader`` is the node to use instead, if the answer named one: its id, or address and port.
    """

    reason: str
    leader: str = ""


@dataclass(frozen=True, slots=True)
class Unknown:
    """A write with unknown result: it may have been written, or may still be written later."""

    reason: str


@dataclass(frozen=True, slots=True)
class CasMismatch:
    """What was asked for did not happen, because things were not as expected."""


WriteOutcome: TypeAlias = Ack | Refused | Unknown
"""The result of a write, as far as it is known."""


@dataclass(frozen=True, slots=True)
class Node:
    """A node and its settings from the inventory.

    ``home`` is its install root on the host; relative paths of the system begin there.
    ``variables`` are the templated variables of its inventory host that the adapter may read.
    """

    identity: NodeIdentity
    home: PurePosixPath
    variables: Mapping[str, object] = field(default_factory=dict)

    @property
    def name(self) -> str:
        """The node's name: its inventory host name."""
        return self.identity.name


class Access(Protocol):
    """Sends requests to one node, directly or through SSH; see `cluster/api/`."""

    node: Node

    @property
    def over_loopback(self) -> bool:
        """Whether the node sees our requests as coming from its own host."""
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
        """Send an HTTP request to a port, by its name in `System.ports`, and return the answer.

        An answer with an error status is an answer. Raises `AccessError` when none comes within
        ``timeout`` seconds, and `UnsentError` without a connection. Nothing is ever sent twice.
        """
        ...

    def ask(self, question: Query, *, timeout: float) -> Response:
        """Ask once, now, and return the answer; the errors are those of `request`."""
        ...

    def latest(self, questions: Sequence[Query], *, timeout: float) -> Sequence[Response]:
        """Return the next answers to questions that the node's host goes on asking, in their order.

        The first call starts that. Each further one waits until an answer changes, or until the host
        tells that none did, a few times a second; so no change is missed. Raises `AccessError` when the
        first question had no answer, or nothing came within ``timeout`` seconds. Where another had
        none, `Response.error` says why.
        """
        ...


@dataclass(frozen=True, slots=True)
class Artifact:
    """A file of the program that a node runs, as it is installed below the node's home.

    ``source`` is the file on the controller or its bytes, ``digest`` their SHA-256 in hex.
    ``architecture`` is what ``uname -m`` must say on the host, None when any will do.
    ``interpreted``: a script, so that /proc/PID/exe is its interpreter and not this file.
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
    """Why a node cannot run on its host, and how to fix that."""

    message: str
    hint: str


@dataclass(frozen=True, slots=True)
class SeenStatus:
    """A node's own view of every group, as `System.status` returns it, and when it said so.

    It was asked after ``asked`` and had answered before ``answered``: seconds on our monotonic clock.
    """

    groups: Mapping[str, GroupStatus]
    asked: float
    answered: float


class Recording(Protocol):
    """A recording of a cluster of this system, read completely."""

    @property
    def id(self) -> str:
        """The id of the recorded drill."""
        ...

    def write_journal(self, recorder: Recorder) -> None:
        """Write the journal that a run would have written."""
        ...


class System(Protocol):
    """An adapter: derive from it, implement `ports` and `status`, and add further parts.

    Methods with an `Access` call a node's API, and all their requests together take ``timeout``
    seconds at most. There is one adapter for all nodes, which several threads call at once. All
    other methods are pure functions of the nodes: they may read files on the controller, but never
    contact a host.
    """

    name: str
    groups: tuple[str, ...]
    """The Raft groups of a default installation, the most important one first. `status` returns the
    real ones."""
    vote_order: VoteOrder = VoteOrder.TERM
    """Whether a term may have several leaders."""
    answers_alone: bool = True
    """A node that was started answers even if too few others run for a quorum."""
    logs_when_idle: bool = True
    """A node logs something every minute, so that a log which ends early is a gap."""
    log_rules_in: str = ""
    """Where people say that a line of its log is harmless."""
    reads_environment: bool = True
    """`discovery` needs the environment of a node's process."""
    asked_by_host: bool = False
    """The node's host goes on asking it (`Access.latest`), which takes a python3 there."""
    says_when_stuck: bool = False
    """`status` may say that nobody would take over (`GroupStatus.no_failover`)."""
    stop_signal: str = "TERM"
    """What makes a node exit gracefully, where its owner names no command for that."""
    begins: bool = False
    """When no node runs, one has to begin the cluster before the others start; see `may_begin`."""
    inapplicable: tuple[str, ...] = ()
    """Parts for which the system itself has nothing, such as `listing` where no node lists keys
    from a cache: checks that need them are left out."""
    processes: tuple[str, ...] = ()
    """The programs of a node whose processes live on without each other, first the one that its
    service starts; empty when it has only one."""
    discards: bool = False
    """A node may throw away the end of what it shows as applied, to follow another leader."""
    why_lacking: Mapping[str, str] = MappingProxyType({})
    """Why parts are missing, and under ``timing`` also how people can say what `Timings.elections`
    does not know."""
    choosers: tuple[str, ...] = ()
    """The systems one of which may choose its leader; they may run on the same hosts."""
    uses_watchdog: bool = False
    """A node may open a kernel watchdog device when it becomes leader; see `watchdog_device`."""
    watchers_in: str = ""
    """The variable with the addresses of watchers that run elsewhere."""

    writes: Writes | None = None
    reads: Reads | None = None
    swaps: Swaps | None = None
    locks: Locks | None = None
    store: Store | None = None
    digests: Digests | None = None
    listing: Listing | None = None
    peers: Peers | None = None
    membership: Membership | None = None
    logs: Logs | None = None
    timing: Timings | None = None
    deploy: Deploy | None = None
    discovery: Discovery | None = None

    def node_id(self, name: str, variables: Mapping[str, object]) -> str:
        """Return the id by which the system's nodes call the node of this inventory host.

        Empty when ``raft_node_id`` is missing and the inventory has to say it.
        """
        del name
        return str(variables.get("raft_node_id") or "")

    def ports(self, node: Node) -> Sequence[Port]:
        """Every port of the node, also those of processes beside it (`Port.beside`).

        It must listen on its own while it runs. Partitions cut all of them.
        """
        ...

    def status(self, at: Access, *, timeout: float) -> Mapping[str, GroupStatus]:
        """Return that node's own view of every group, never one forwarded from another node.

        Nodes are named by the ids that `node_id` returns. Drills ask each node up to 50 times a
        second. An index that goes back, or ``last_applied`` above ``last_log``, counts as a fault of
        the node. Raises `AccessError`.
        """
        ...

    def check_allowed(self, at: Access, *, writes: bool, timeout: float) -> None:
        """Ask as a drill will, also for what it takes to write if it ``writes``; change nothing.

        Raises the error that says what a node refuses, and what helps: `AuthenticationError` or another
        `RaftfleetError`. `AccessError` means that this could not be found out. By default the status and
        a key are read.
        """
        until = time.monotonic() + timeout
        self.status(at, timeout=timeout)
        if writes and self.writes:
            self.writes.read(at, [UNUSED_KEY], timeout=max(0.001, until - time.monotonic()))

    def latest_status(self, at: Access, *, timeout: float) -> SeenStatus | None:
        """Return the latest status from `Access.latest`, for those who ask all the time.

        None when the system has no such questions, which is the default: then `status` is asked.
        Raises `AccessError`.
        """
        del at, timeout
        return None

    def version(self, at: Access, *, timeout: float) -> str:
        """Return the version of the program that a node runs, empty when the system does not say it.

        Raises `AccessError`.
        """
        del at, timeout
        return ""

    def is_simulated(self, at: Access, *, timeout: float) -> bool:
        """Return whether a node runs a simulator instead of the real product; by default False.

        Reports and metrics mark such nodes. The node may be down, so this never raises.
        """
        del at, timeout
        return False

    def watchdog_device(self, config: Mapping[str, object]) -> str:
        """Return the watchdog device that a node opens as leader, or "" if it opens none.

        ``config`` is the YAML file or directory that is the last argument of the node's command line.
        It is empty if that cannot be read.
        """
        del config
        return ""

    def version_to_deploy(self, node: Node) -> str:
        """Return the version of the program that a deployment would bring to a node, empty when nobody knows."""
        del node
        return ""

    def no_way_back(self, old: str, new: str) -> str:
        """Return why nodes cannot run an old version again once all have run a new one.

        Empty when they can, or when nobody knows, which is the default.
        """
        del old, new
        return ""

    def allow_way_back(self, at: Access, version: str, *, timeout: float) -> str:
        """Have a cluster whose nodes all run a newer version accept an old one; return what that still lacks.

        Each node is asked again until it lacks nothing, which is the default. Raises `AccessError`.
        """
        del at, version, timeout
        return ""

    def own_settings(self, at: Access, *, timeout: float) -> Mapping[str, object]:
        """Return the settings that a running node tells, as variables of its inventory; by default none.

        They count where the inventory does not set the variable. Raises `AccessError`.
        """
        del at, timeout
        return {}

    def chosen_on(self, at: Access, *, timeout: float) -> Mapping[str, Sequence[str]]:
        """Return the addresses of those who choose the leader, as a node knows them, by one of `choosers`.

        By default nobody: the nodes do it themselves. Raises `AccessError`.
        """
        del at, timeout
        return {}

    def clean_up(self, at: Access, *, timeout: float) -> WriteOutcome:
        """Remove what `Writes.write` made beside the keys, such as a table, once all keys are removed.

        What others still use stays. By default there is nothing.
        """
        del at, timeout
        return Ack()

    def check(self, nodes: Sequence[Node]) -> None:
        """Raise `raftfleet.errors.UsageError` for settings that cannot work; accept all by default.

        It runs before any host is changed, on all nodes of one cluster. Examples are unknown keys,
        wrong types, and a port or path used twice on one machine. The error names node, key and the
        nearest valid word; `raftfleet.systems.setting_errors` makes it.
        """
        del nodes

    def may_begin(self, at: Access, *, timeout: float) -> int | None:
        """Return how far the data of a node that is down has come, if it can begin the cluster again.

        The one that has come furthest does. None for those that cannot. Raises `AccessError`.
        """
        del at, timeout
        return None

    def begin_command(self, node: Node, service: str) -> str:
        """Return the shell line that starts a service of systemd as the node that begins the cluster."""
        del node, service
        return ""

    def may_lose(self, node: Node) -> MayLose | None:
        """Return which acknowledged writes the node may lose as it is configured; by default none."""
        del node
        return None

    def may_forget(self, node: Node) -> MayLose | None:
        """Return which acknowledged writes a power failure may take as the node is configured; by default none."""
        del node
        return None

    def data_folder(self, node: Node) -> str:
        """Return the folder on its host in which the node keeps its data, as the node sees it.

        Empty where its settings do not say it. By default it is the first of `Deploy.data_paths`.
        """
        return str(self.deploy.data_paths(node)[0]) if self.deploy else ""

    def data_size(self, at: Access, *, timeout: float) -> int | None:
        """Return the number of bytes that `Digests.read` would have to hash on this node.

        Drills skip the digests of large databases. None, the default, means that the size is unknown
        or irrelevant, and the digest is read. Raises `AccessError`.
        """
        del at, timeout
        return None

    def votes(self, node: Node) -> Votes:
        """Return who chooses leaders and what a write needs, as the node is configured.

        By default the nodes choose, and a majority of them needs a write.
        """
        del node
        return Votes()

    def logs_in(self, zone: tzinfo) -> Logs | None:
        """Return the part `logs` for a host with this local time, which some logs have without saying so.

        By default it is the same for all.
        """
        del zone
        return self.logs

    def redact(self, text: bytes) -> bytes:
        """Return a log, a configuration file or a part of one with its secrets masked.

        Lines must stay lines. By default there are no secrets.
        """
        return text

    def recording(self, folder: Path) -> Recording | None:
        """Return the recording of this system in a folder, for `raftfleet import`; None for others.

        Raises `raftfleet.errors.SourceError` for one that is damaged.
        """
        del folder
        return None


PARTS = ("writes", "store", "digests", "listing", "peers", "membership", "logs", "timing", "deploy")
"""The names of the parts that an adapter may lack."""


def needed(part: Part | None, name: str, system: System) -> Part:
    """Return a part of a system; raise `TaskError` naming it when the system has none."""
    if part is None:
        raise TaskError(
            f"the adapter of {system.name} has no part {name}, which this needs",
            hint=f"raftfleet/systems/protocol.py says what the part {name} is",
        )
    return part


class Writes(Protocol):
    """Writes through any node, and reads from one node's own store.

    ``kinds`` are ``register`` (a key whose value is set many times) and ``create`` (a key that is
    created once, and looked up with the part `store`). ``log_keeps`` is how many entries a node may
    be behind and still catch up from the log, None when that is not known.
    """

    kinds: tuple[str, ...]
    log_keeps: int | None

    def write(self, at: Access, kind: str, key: str, value: str, *, timeout: float) -> WriteOutcome:
        """Set a register, or create a key, through this node; never retry, never raise.

        A node that is not the leader may refuse and name the leader, or forward the write. Without
        an answer the result is `Unknown`, unless nothing was sent (`UnsentError`).
        """
        ...

    def remove(self, at: Access, kind: str, key: str, *, timeout: float) -> WriteOutcome:
        """Remove what `write` wrote; for a key that does not exist, return `Ack`."""
        ...

    def read(self, at: Access, keys: Sequence[str], *, timeout: float) -> Mapping[str, str | None]:
        """Read registers from that node's own store, even if outdated; None for a missing key.

        Drills read in batches, several at the same time. Use one request per batch if you can.
        Most products let their leader answer unless told not to, as etcd is by ``serializable``.
        Raises `AccessError`; an empty result would look like lost writes.
        """
        ...


class Reads(Protocol):
    """Reads that miss no acknowledged write, for systems that promise them.

    Without this part drills read with `Writes.read`, and expect only what the node says it has applied.
    """

    def latest(
        self, at: Access, keys: Sequence[str], *, timeout: float
    ) -> Mapping[str, str | None]:
        """Read registers through this node as clients do by default; None for a missing key.

        Raises `AccessError`, for one when the node cannot make sure that it is up to date.
        """
        ...


class Swaps(Protocol):
    """Writes of which only one can win, for systems that promise them.

    With `Reads` beside it drills judge also what is read, and that another value was found.
    """

    @property
    def replaces(self) -> bool:
        """Whether a value can be replaced, and not only a key be created."""
        ...

    def swap(
        self, at: Access, key: str, expected: str | None, value: str, *, timeout: float
    ) -> WriteOutcome | CasMismatch:
        """Set a register if it has the expected value, None for a missing key; never raise."""
        ...


class Locks(Protocol):
    """Locks that one client holds as long as it renews a lease, for systems that promise them.

    ``holder`` is a number that nobody else uses. None of these raise.
    """

    seconds: float
    """How long a lock is held at least after it was taken or renewed."""

    def take(
        self, at: Access, lock: str, holder: int, *, timeout: float
    ) -> WriteOutcome | CasMismatch:
        """Take the lock through this node; `CasMismatch` if another one holds it."""
        ...

    def renew(
        self, at: Access, lock: str, holder: int, *, timeout: float
    ) -> WriteOutcome | CasMismatch:
        """Renew the lease; `CasMismatch` if it has ended."""
        ...

    def release(self, at: Access, lock: str, holder: int, *, timeout: float) -> WriteOutcome:
        """Give the lock back."""
        ...


class Store(Protocol):
    """What one node's own store holds, for comparing replicas."""

    def keys(self, at: Access, prefix: str, *, timeout: float) -> Sequence[str]:
        """Return all its created keys that begin with ``prefix``; raises `AccessError`."""
        ...


@dataclass(frozen=True, slots=True)
class StoreDigest:
    """A digest of everything in a node's store that it holds of its history up to a point.

    What it holds begins at ``since``: only digests of the same span can be compared.
    """

    since: int
    until: int
    digest: str


class Digests(Protocol):
    """Digests of whole stores, so that replicas are compared in what others wrote too."""

    def reached(self, at: Access, *, timeout: float) -> int:
        """Return the latest point of its history that this node has; raises `AccessError`."""
        ...

    def read(self, at: Access, until: int, *, timeout: float) -> StoreDigest:
        """Return the digest of its own store up to a point that it has; raises `AccessError`."""
        ...


class Listing(Protocol):
    """What a node's API lists, which may come from a cache."""

    def keys(self, at: Access, prefix: str, *, timeout: float) -> Sequence[str]:
        """Return the listed created keys that begin with ``prefix``; raises `AccessError`."""
        ...


class Peers(Protocol):
    """The node lists that a product has in addition to Raft's membership."""

    def ids(self, at: Access, *, timeout: float) -> Sequence[str]:
        """Return the ids of the nodes that this one lists as present; raises `AccessError`."""
        ...


class Membership(Protocol):
    """Changes of the voters, requested from the leader.

    What is refused is requested again for a while. Whether a change was made is read from `status`,
    so these methods may raise `AccessError`, unlike those of `Writes`. Systems whose nodes join by
    themselves as soon as they run do not have this part.
    """

    def add_learner(self, at: Access, node: Node, *, timeout: float) -> WriteOutcome:
        """Add a node that receives the log but does not vote; it is down and has no data."""
        ...

    def promote(self, at: Access, node: Node, *, timeout: float) -> WriteOutcome:
        """Make a learner a voter."""
        ...

    def remove(self, at: Access, node: Node, *, timeout: float) -> WriteOutcome:
        """Remove a node, which may be running or not, from every group."""
        ...


class Logs(Protocol):
    """The nodes' logs, from which starts, exits and problems are read.

    ``markers`` maps a meaning to a text that is part of the log message with this meaning: at
    least ``shutdown_requested`` and ``terminating`` (both needed for a graceful exit, in either
    order), and ``forced`` if a node may end itself by force. docs/any-system.md has the others.
    """

    markers: Mapping[str, str]

    def files(self, node: Node) -> Sequence[str]:
        """Shell patterns of a node's logs, below its home or absolute; or `OUTPUT`."""
        ...

    def rules(self) -> Sequence[LogRule]:
        """Rules that say what lines mean; empty when there are none.

        `raftfleet.systems.log_rules.read_log_rules` reads them from a YAML file.
        """
        ...

    def parse(self, text: bytes) -> Sequence[tuple[float, str, str, str]]:
        """Return (Unix time, level, target, message) of each record.

        Levels are those of log rules, from TRACE to ERROR. Colour codes and continuation lines are
        left out. The text may begin and end in the middle of a line.
        """
        ...


@dataclass(frozen=True, slots=True)
class ExitTimes:
    """How a graceful exit ends.

    ``bound`` is how many seconds it may take, ``watchdog`` after how many the system forces it, and
    ``status`` the exit status of the process. One that is not 0 is proof of a graceful exit where
    the part `logs` names no lines for that.
    """

    bound: float
    watchdog: float | None
    status: int = 0


class Timings(Protocol):
    """How long elections and exits take, according to a node's configuration."""

    def elections(self, node: Node) -> Timing | None:
        """How long elections take; None when that is not known.

        The system's Raft library says it: etcd's followers wait one to two election timeouts.
        """
        ...

    def exits(self, node: Node) -> ExitTimes:
        """How long exits take."""
        ...


class Deploy(Protocol):
    """How a node is installed, configured and started on its host.

    The adapter only returns commands and files; raftfleet runs and sends them.
    """

    def home(self, name: str, variables: Mapping[str, object]) -> PurePosixPath:
        """Return a node's install root, an absolute path, from its inventory host's variables."""
        ...

    def host_check(self, node: Node) -> Command:
        """The command that checks whether the node can run on its host; it changes nothing."""
        ...

    def judge_host(self, node: Node, output: str, *, running: bool = False) -> Sequence[Problem]:
        """Return the problems in `host_check`'s output, such as ports in use or a full disk.

        ``running``: the node's own process is running, so its ports are expected to be in use.
        """
        ...

    def artifacts(self, node: Node) -> Sequence[Artifact]:
        """The files to install, the executable first.

        Raises `raftfleet.errors.UsageError` for a file that is missing, is not a program, or has
        another digest than expected.
        """
        ...

    def files(self, node: Node, nodes: Sequence[Node]) -> Mapping[PurePosixPath, str]:
        """The configuration files of one node: path below its home -> text.

        One that ends with `.env` holds environment variables, and `command` must read it.
        """
        ...

    def command(self, node: Node) -> Command:
        """The command that runs the node in the foreground.

        It must run the program with `exec`, so that the started process is the program itself.
        """
        ...

    def as_started(self, node: Node, environment: Mapping[str, str]) -> Node:
        """Return the node with the settings that its host really starts it with.

        ``environment`` is the one on the host, which may differ from the inventory. `Timings` uses
        the returned node.
        """
        ...

    def directories(self, node: Node) -> Sequence[PurePosixPath]:
        """The directories to create, each with `MARKER` in it; absolute paths, home first."""
        ...

    def data_paths(self, node: Node) -> Sequence[PurePosixPath]:
        """The directories that hold the node's data, absolute, for wiping.

        Wiping empties only those that contain `MARKER`, and keeps the marker.
        """
        ...


@dataclass(frozen=True, slots=True)
class RunningProcess:
    """The process of a node that others deployed, as its host shows it.

    ``arguments`` is its command line, program first. ``files`` holds the texts of its configuration
    files, by path. While the node is down, both are those of its next start. ``folder`` is its working
    directory, empty when that is not known.
    """

    arguments: Sequence[str]
    environment: Mapping[str, str]
    files: Mapping[str, str] = field(default_factory=dict)
    folder: str = ""


class Discovery(Protocol):
    """Finds out how a node is set up that others deployed, so that no inventory has to say it.

    ``programs`` are the names of the executables, as /proc/PID/comm shows them.
    """

    programs: tuple[str, ...]

    def config_files(self, process: RunningProcess) -> Sequence[str]:
        """Return the paths of the configuration files that the process reads; often none.

        Relative ones begin in its working directory.
        """
        ...

    def variables(self, process: RunningProcess) -> Mapping[str, object]:
        """Return the inventory variables that describe the node, as somebody would write them.

        What the inventory sets itself counts more. What cannot be known from the process is left
        out; `System.check` asks for it by name.
        """
        ...


Differs = CasMismatch
"""The earlier name of `CasMismatch`, which adapters of other packages may import."""
