"""The journal's events: this file is the documentation of the format.

A journal is JSON lines. Each line is one event: ``event`` names its kind, ``seq`` is given by the
writer, ``t`` is seconds on the controller's monotonic clock and ``u`` how far off it may be;
``wall`` (Unix time) is for people. Everything else is the event's own. Fields a reader does not
know are kept, not refused, and so are whole events.

A change that was polled lies in ``(since, t]``; a stamp taken on a host is an `Interval` on the
controller's clock. Intent is written before an action, the result after.
"""

from __future__ import annotations

from typing import Any

import msgspec

from .log_rules import LineBurst, LogRule
from .values import (
    GroupStatus,
    Incarnation,
    Interval,
    MayLose,
    MemberState,
    MissingKeys,
    NodeIdentity,
    Port,
    Timing,
    VoteOrder,
    Votes,
    WriteRequest,
)

# fmt: off
__all__ = [
    "ChangeApplied",
    "ClusterDescribed",
    "ClusterGeneration",
    "CoverageSampled",
    "DependentsChecked",
    "DependentsStopped",
    "DrillEnded",
    "DrillStarted",
    "Event",
    "FaultAwaits",
    "FaultConfirmed",
    "FaultDue",
    "FaultFailed",
    "FaultIntent",
    "FaultStruck",
    "FaultUndone",
    "FindingMade",
    "HostClockRead",
    "HostConnected",
    "HostLost",
    "ListingRead",
    "LockAcquired",
    "LockLost",
    "LockReleased",
    "LockRenewedLate",
    "LogCollected",
    "LogLine",
    "LogMissing",
    "LogTally",
    "MemberChangeFailed",
    "MemberChangeIntent",
    "MemberChanged",
    "NodeActivity",
    "NodeBusy",
    "NodeDeployed",
    "NodeExited",
    "NodeFound",
    "NodeNotExited",
    "NodeReady",
    "NodeSignalled",
    "NodeStartIntent",
    "NodeStarted",
    "NodeStopIntent",
    "NodeSupervised",
    "NodeVersion",
    "NodeWiped",
    "PeersRead",
    "PlayEnded",
    "PlayStarted",
    "ReadEnded",
    "ReadMissed",
    "RunEnded",
    "RunError",
    "RunStarted",
    "SettingsDiffer",
    "SharedKeyUsed",
    "SharedLockUsed",
    "StatusMissed",
    "StatusSeen",
    "StoreDigested",
    "StoreLed",
    "StoreRead",
    "SupervisorKilled",
    "TaskCommand",
    "TaskProgress",
    "TaskResult",
    "TaskStarted",
    "UnknownEvent",
    "UpgradeBegan",
    "UpgradeEnded",
    "VerdictGiven",
    "WaitBegan",
    "WaitEnded",
    "WriteEnded",
    "WriteSkipped",
    "WriterStarted",
    "WriterStopped",
    "WritesRemoved",
]
# fmt: on


class Event(
    msgspec.Struct, frozen=True, kw_only=True, tag_field="event", omit_defaults=True, gc=False
):
    """What every event carries. The writer fills ``seq``; ``t`` is filled when left at 0.

    There are millions, and none refers to another: the garbage collector need not know of them.
    """

    seq: int = 0
    t: float = 0.0
    u: float = 0.0
    wall: float = 0.0


# --- run and host ----------------------------------------------------------------------------


class RunStarted(Event, frozen=True, kw_only=True, tag="run.started"):
    """The first event: who ran what, from which inventory.

    ``inventory`` maps host names to their addresses; ``versions`` maps packages to versions.
    ``recording`` is the folder that was imported, empty when raftfleet ran the drill itself.
    """

    run: str
    argv: tuple[str, ...]
    versions: dict[str, str]
    seed: int
    inventory: dict[str, str] = {}
    recording: str = ""


class RunError(Event, frozen=True, kw_only=True, tag="run.error"):
    """Something other than a task went wrong: a wrong file or request, or a defect of raftfleet.

    ``exit_code`` is what it alone leads to; ``where`` is ``file:line:column``, where that is known.
    """

    message: str
    exit_code: int
    hint: str = ""
    where: str = ""


class RunEnded(Event, frozen=True, kw_only=True, tag="run.ended"):
    """The last event of a run that was not cut short."""

    exit_code: int
    reason: str = ""


class HostConnected(Event, frozen=True, kw_only=True, tag="host.connected"):
    """A connection was opened; ``seconds`` is what it took, authentication included."""

    host: str
    address: str
    seconds: float


class HostLost(Event, frozen=True, kw_only=True, tag="host.lost"):
    """A host did not answer, or its connection broke."""

    host: str
    reason: str


class HostClockRead(Event, frozen=True, kw_only=True, tag="host.clock"):
    """A host's clocks, read between ``sent`` and ``received`` on ours.

    ``monotonic`` is seconds on the host's boot clock (it never steps, and a shell can read it),
    ``host_wall`` its Unix time: together they map the stamps of its logs even when its wall clock
    steps between two readings.
    """

    host: str
    sent: float
    received: float
    monotonic: float
    host_wall: float


# --- play and task ---------------------------------------------------------------------------


class PlayStarted(Event, frozen=True, kw_only=True, tag="play.started"):
    """A play begins on these hosts; ``unmatched`` parts of its pattern named nobody.

    ``check``: in check mode.
    """

    play: str
    hosts: tuple[str, ...]
    unmatched: tuple[str, ...] = ()
    check: bool = False


class PlayEnded(Event, frozen=True, kw_only=True, tag="play.ended"):
    """A play ended; ``cut`` when one failure ended it for all (`any_errors_fatal` and the like)."""

    play: str
    cut: bool = False


class TaskStarted(Event, frozen=True, kw_only=True, tag="task.started"):
    """A task begins; ``task`` is its number in this run, ``where`` is ``file:line``.

    ``check``: in check mode, so it changes nothing. ``through`` names who runs the module when it is
    not raftfleet itself: ``ansible``.
    """

    task: int
    name: str
    module: str
    where: str = ""
    handler: bool = False
    check: bool = False
    through: str = ""


class TaskProgress(Event, frozen=True, kw_only=True, tag="task.progress"):
    """Progress of a running task: bytes sent, a retry, what a wait last saw.

    ``left`` is how many tries are left when it failed and is tried again.
    """

    task: int
    host: str
    text: str
    done: int | None = None
    total: int | None = None
    left: int | None = None


class TaskCommand(Event, frozen=True, kw_only=True, tag="task.command"):
    """A task is about to do this on a host; recorded from ``-vvv`` on.

    ``what`` is run, open, put or get; ``line`` is the command's line, or the path.
    """

    task: int
    host: str
    what: str
    line: str
    become: str = ""


class TaskResult(Event, frozen=True, kw_only=True, tag="task.result"):
    """The result of a task on one host.

    ``status`` is one of ok, changed, failed, skipped, unreachable; ``ignored`` and ``rescued``
    qualify a failure, and ``timed_out`` what is none: it waited for what did not come in time.
    ``result`` is what `register` sees, without secrets. ``delegated`` is the host that the task
    acted on instead, or several with commas between. ``quiet``: its result is not worth showing.
    """

    task: int
    host: str
    status: str
    seconds: float
    result: dict[str, Any] = {}
    item: str | None = None
    ignored: bool = False
    rescued: bool = False
    delegated: str = ""
    quiet: bool = False
    timed_out: bool = False


# --- cluster and node ------------------------------------------------------------------------


class ClusterDescribed(Event, frozen=True, kw_only=True, tag="cluster.described"):
    """The cluster under drill, with everything judging needs of the system's adapter."""

    system: str
    nodes: tuple[NodeIdentity, ...]
    groups: tuple[str, ...]
    timing: Timing | None
    ports: dict[str, tuple[Port, ...]]
    markers: dict[str, str]
    """By meaning (``recovering``, ``joining``, ``shutdown_requested``, ``terminating``, ``forced``)
    the text of the log line that says so."""
    exit_bound: float
    """How long a graceful exit may take."""
    watchdog: float | None
    """After which time the system ends itself by force."""
    poll_period: float
    """Seconds between two polls of a node."""
    build: str = ""
    cluster: str = ""
    """What it is called: `raft_cluster` in the inventory, else the group whose nodes these are."""
    log_rules: tuple[LogRule, ...] = ()
    """What the lines of its log mean."""
    vote_order: VoteOrder = VoteOrder.TERM
    """What its votes are ordered by."""
    lacks: tuple[str, ...] = ()
    """The parts that the system's adapter does not have."""
    inapplicable: tuple[str, ...] = ()
    """The parts for which the system itself has nothing."""
    exit_status: int = 0
    """That of a graceful exit."""
    may_lose: MayLose | None = None
    """Which acknowledged writes its configuration allows it to lose; None when it may lose none."""
    may_forget: MayLose | None = None
    """The same for what a power failure takes."""
    discards: bool = False
    """A node may throw away the end of its log to follow another leader, so what it shows as
    applied is comparable only within a term."""
    why_lacking: dict[str, str] = {}
    """Why a part is missing, where somebody wrote that down."""
    logs_when_idle: bool = True
    """A node logs something every minute."""
    votes: Votes = Votes()
    """Who chooses a leader, and what a write needs."""
    log_rules_in: str = ""
    """Where people write ``log_rules``."""
    simulated: tuple[str, ...] = ()
    """The nodes that run a simulator instead of the real product."""

    @property
    def product(self) -> str:
        """The system's name and version, preceded by "simulated" if any node is a simulator."""
        product = f"{self.system} {self.build}".strip()
        if not self.simulated:
            return product
        partly = "partly " if len(self.simulated) < len(self.nodes) else ""
        return f"{partly}simulated {product}"

    def vote(self, node: str, term: int) -> tuple[int, int, str]:
        """Return a node's vote for itself in a term; the greater of two wins, equal ones are one."""
        if self.vote_order is VoteOrder.TERM:
            return (term, 0, "")
        node_id = next((one.id for one in self.nodes if one.name == node), node)
        return (term, len(node_id), node_id)


class ClusterGeneration(Event, frozen=True, kw_only=True, tag="cluster.generation"):
    """All nodes begin with empty data: checks of rising values start over."""

    generation: int


class WaitBegan(Event, frozen=True, kw_only=True, tag="cluster.wait_began"):
    """raftfleet begins to wait for the cluster, not longer than ``timeout`` seconds."""

    wait: int
    what: str
    timeout: float


class WaitEnded(Event, frozen=True, kw_only=True, tag="cluster.wait_ended"):
    """The wait is over; if it timed out, ``last_seen`` says what was seen instead."""

    wait: int
    met: bool
    last_seen: str = ""


class SettingsDiffer(Event, frozen=True, kw_only=True, tag="cluster.settings_differ"):
    """These nodes run, and are restarted, with other settings than the inventory says now."""

    nodes: tuple[str, ...]
    text: str


class NodeDeployed(Event, frozen=True, kw_only=True, tag="node.deployed"):
    """The program on a node's host is this one: ``digest`` is its SHA-256."""

    node: str
    path: str
    digest: str


class NodeVersion(Event, frozen=True, kw_only=True, tag="node.version"):
    """A node says that its program is of this version."""

    node: str
    version: str


class UpgradeBegan(Event, frozen=True, kw_only=True, tag="node.upgrade_began"):
    """We are about to give a node another program or other settings; ``back``: those it had before."""

    node: str
    back: bool = False


class UpgradeEnded(Event, frozen=True, kw_only=True, tag="node.upgrade_ended"):
    """The node is up with them. An upgrade that failed has no such event, but the node may begin to go back."""

    node: str
    back: bool = False


class NodeFound(Event, frozen=True, kw_only=True, tag="node.found"):
    """Whether a node that we did not just start is running, as its host says."""

    node: str
    incarnation: Incarnation | None


class NodeStartIntent(Event, frozen=True, kw_only=True, tag="node.start_intent"):
    """We are about to start a node."""

    node: str


class NodeStarted(Event, frozen=True, kw_only=True, tag="node.started"):
    """A node's process exists. ``at`` is when; ``executable`` is the digest of what runs.

    ``empty``: its data directories held nothing before; None when nobody looked.
    """

    node: str
    incarnation: Incarnation
    at: Interval
    executable: str = ""
    sigign: str = ""
    empty: bool | None = None


class NodeReady(Event, frozen=True, kw_only=True, tag="node.ready"):
    """A started node is up: the same incarnation is alive and holds all its ports.

    ``seen_by`` names the live nodes whose own view lists it as a voter in every group. ``since``
    is when the last look began that found one of its ports closed, None when none did.
    """

    node: str
    incarnation: Incarnation
    listening: tuple[str, ...]
    seen_by: tuple[str, ...]
    since: float | None = None


class NodeStopIntent(Event, frozen=True, kw_only=True, tag="node.stop_intent"):
    """We are about to signal a node; ``leads`` are the groups it leads right now."""

    node: str
    signal: str
    grace: float
    leads: tuple[str, ...] = ()


class NodeSignalled(Event, frozen=True, kw_only=True, tag="node.signalled"):
    """The signal was sent to this incarnation, at this time."""

    node: str
    signal: str
    incarnation: Incarnation
    at: Interval
    sigign: str = ""


class NodeExited(Event, frozen=True, kw_only=True, tag="node.exited"):
    """A node's process is gone.

    ``status`` is its exit status, negative for the number of the signal that ended it, None when
    nobody kept it. ``latency`` is seconds from the signal, measured on the host; None for an exit
    nobody asked for.
    """

    node: str
    incarnation: Incarnation
    at: Interval
    status: int | None
    latency: Interval | None = None
    signal: str = ""


class NodeNotExited(Event, frozen=True, kw_only=True, tag="node.not_exited"):
    """A node was still alive at the end of its grace period (`sigign`: /proc/PID/status)."""

    node: str
    incarnation: Incarnation
    signal: str
    waited: float
    sigign: str = ""


class NodeSupervised(Event, frozen=True, kw_only=True, tag="node.supervised"):
    """The node's supervisor kills it after at least ``kills_after`` seconds without a response.

    ``by`` names the supervisor and its setting.
    """

    node: str
    by: str
    kills_after: float


class SupervisorKilled(Event, frozen=True, kw_only=True, tag="node.supervisor_killed"):
    """The host reports that the node's supervisor killed this process.

    ``reason`` is systemd's result for the unit: ``watchdog`` or ``timeout``.
    """

    node: str
    incarnation: Incarnation
    reason: str


class DependentsStopped(Event, frozen=True, kw_only=True, tag="node.dependents_stopped"):
    """These systemd units were active, and stop with the node because they depend on its unit."""

    node: str
    units: tuple[str, ...]


class DependentsChecked(Event, frozen=True, kw_only=True, tag="node.dependents_checked"):
    """The state of a node's dependent units after the attempt to start them again."""

    node: str
    active: tuple[str, ...] = ()
    down: tuple[str, ...] = ()


class NodeWiped(Event, frozen=True, kw_only=True, tag="node.wiped"):
    """A node's data were removed: checks of rising values start over for it."""

    node: str
    paths: tuple[str, ...]


class MemberChangeIntent(Event, frozen=True, kw_only=True, tag="member.change_intent"):
    """We are about to ask the leader to make a node a learner or a voter, or to remove it."""

    node: str
    to: MemberState


class MemberChanged(Event, frozen=True, kw_only=True, tag="member.changed"):
    """The leader of every group shows the node as this; ``at`` is when the last of them did."""

    node: str
    to: MemberState
    at: Interval


class MemberChangeFailed(Event, frozen=True, kw_only=True, tag="member.change_failed"):
    """The cluster had not made this change when we stopped asking for it.

    ``refused``: it certainly does not come later either.
    """

    node: str
    to: MemberState
    reason: str
    refused: bool = False


class NodeBusy(Event, frozen=True, kw_only=True, tag="node.cpu"):
    """A node's process used ``cpu`` seconds of processor time (user and system) in ``(since, t]``.

    Its threads ``waited`` so many seconds for a processor that others had. ``state`` is its state at
    ``t`` in the kernel's letters: R, S, D, T, Z.
    """

    node: str
    incarnation: Incarnation
    since: float
    cpu: float
    state: str = ""
    waited: float = 0.0


class NodeActivity(Event, frozen=True, kw_only=True, tag="node.activity"):
    """A node's log says that it began something, such as taking a snapshot, or ended it.

    Only written while a fault waits for that, as the line comes. What is collected of the logs later
    has the same lines.
    """

    node: str
    activity: str
    begins: bool
    at: Interval


# --- faults ----------------------------------------------------------------------------------


class FaultAwaits(Event, frozen=True, kw_only=True, tag="fault.awaits"):
    """A fault waits for a condition, not longer than ``within`` seconds.

    ``wait`` is its number, ``fault`` the task's module. ``condition`` is one of `conditions`, and
    ``who`` the nodes of which it may be, as the task names them.
    """

    wait: int
    fault: str
    condition: str
    who: str
    within: float


class FaultDue(Event, frozen=True, kw_only=True, tag="fault.due"):
    """The condition was seen: it began to hold of ``node`` at ``at``. The fault follows at once."""

    wait: int
    node: str
    at: Interval


class FaultStruck(Event, frozen=True, kw_only=True, tag="fault.struck"):
    """What came of a fault that waited: it was done to ``nodes``, or not, for a ``reason``."""

    wait: int
    nodes: tuple[str, ...] = ()
    reason: str = ""


class FaultIntent(Event, frozen=True, kw_only=True, tag="fault.intent"):
    """We are about to break something; written before any host is touched.

    ``fault`` names it in the events that follow. ``kind`` is one of pause, partition (both ways),
    partition-in, partition-out, lose-store, slow-link, fill-disk, hanging-disk,
    slow-disk, failing-disk, power-off, cpu-load, clock-jump, kill-process; signals and exits of processes
    are `node` events. ``targets`` are the nodes it is done to; ``peers`` those a target is cut off from,
    empty where that means nothing. ``clock_ahead`` is by how many seconds the targets'
    own time of day is wrong meanwhile, with which they also stamp their logs. ``settings`` say how
    bad the others are: delay in seconds, loss and percent; earlier versions did not write them.
    """

    fault: str
    kind: str
    targets: tuple[str, ...]
    peers: tuple[str, ...] = ()
    clock_ahead: int = 0
    settings: dict[str, float] = {}


class FaultConfirmed(Event, frozen=True, kw_only=True, tag="fault.confirmed"):
    """The fault took effect at ``at``: contact ended then.

    ``struck`` is when each node was, by its host's clock, where that was to be the same moment.
    """

    fault: str
    at: Interval
    struck: dict[str, Interval] = {}


class FaultFailed(Event, frozen=True, kw_only=True, tag="fault.failed"):
    """The fault did not take effect, or nothing shows that it did; it was removed again."""

    fault: str
    reason: str


class FaultUndone(Event, frozen=True, kw_only=True, tag="fault.undone"):
    """The fault ended at ``at``; ``by`` is us, or deadman if the host ended it by itself."""

    fault: str
    at: Interval
    by: str = "us"


# --- what nodes say of themselves ------------------------------------------------------------


class StatusSeen(Event, frozen=True, kw_only=True, tag="status.seen"):
    """A node's own view changed in ``(since, t]``; ``groups`` has the changed groups only."""

    node: str
    since: float
    groups: dict[str, GroupStatus]


class StatusMissed(Event, frozen=True, kw_only=True, tag="status.missed"):
    """A node stopped answering polls (written once, at the first miss), and why."""

    node: str
    since: float
    reason: str


class CoverageSampled(Event, frozen=True, kw_only=True, tag="status.coverage"):
    """Written every second: how well each node was watched in it.

    ``polls`` and ``misses`` count; ``gap`` is the longest time in seconds without an answer.
    """

    polls: dict[str, int]
    misses: dict[str, int]
    gap: dict[str, float]


class StoreLed(Event, frozen=True, kw_only=True, tag="store.led"):
    """The store beside the cluster, or the watchers, which choose its leader, have another leader themselves.

    That changed in ``(since, t]``. ``leader`` is empty while most of its members name nobody: then
    nobody is chosen.
    """

    since: float
    leader: str = ""


# --- writes and reads ------------------------------------------------------------------------


class WriterStarted(Event, frozen=True, kw_only=True, tag="write.writer_started"):
    """A writer begins to write through one node.

    ``kind`` says what it writes: ``register`` (few keys, one writer for each, values that only
    rise) or ``create`` (every key once). It sends on a fixed schedule, every ``period`` seconds;
    0 means that it sends the next when the last was answered. All its keys begin with ``prefix``.
    This is the intent of all its writes: in a run that was cut short one may have been under way.
    """

    writer: str
    kind: str
    via: str
    period: float = 0.0
    prefix: str = ""


class WriterStopped(Event, frozen=True, kw_only=True, tag="write.writer_stopped"):
    """A writer has stopped; each of its writes has its `write.ended`."""

    writer: str


class WriteEnded(Event, frozen=True, kw_only=True, tag="write.ended"):
    """A write came to an end at ``t``.

    ``intended`` is when its slot was due, ``sent`` when it was really sent: a late write counts
    from its slot. ``outcome`` is ``ok`` (acknowledged), ``refused`` (with proof that nothing was
    written) or ``unknown`` (anything else: it may have happened, or happen yet); ``reason`` is
    the answer or error in words. ``legs`` holds every request it took when it took more than one:
    whoever follows the hint of a refusal records both.
    """

    writer: str
    via: str
    key: str
    value: str
    sent: float
    outcome: str
    intended: float = 0.0
    reason: str = ""
    legs: tuple[WriteRequest, ...] = ()


class WriteSkipped(Event, frozen=True, kw_only=True, tag="write.skipped"):
    """Slots between ``intended`` and ``until`` that could not be sent: they count as outage."""

    writer: str
    via: str
    intended: float
    until: float
    count: int
    reason: str = ""


class WritesRemoved(Event, frozen=True, kw_only=True, tag="write.removed"):
    """What a drill had written was removed: ``count`` keys that begin with ``prefix``.

    ``left`` are those that could not be removed, and may still be there.
    """

    prefix: str
    count: int
    left: MissingKeys = MissingKeys()


class ChangeApplied(Event, frozen=True, kw_only=True, tag="kubernetes.applied"):
    """A change was applied through an API server, as `kubectl apply` does, or was not.

    It was ``sent`` by ``host`` and answered at ``t``. ``server`` is the node beside which the server runs,
    or the address that clients use. ``reason`` says why it failed, empty if it did not.
    """

    server: str
    host: str
    sent: float
    reason: str = ""


class ReadEnded(Event, frozen=True, kw_only=True, tag="read.ended"):
    """A client's read through one node ended at ``t``; ``values`` is empty when there was no answer.

    ``latest``: the system promises that no acknowledged write is missing from the answer. Otherwise the
    node answers from its own store, which may be a little behind. ``reason`` says why there was none.
    """

    via: str
    sent: float
    values: dict[str, str | None] = {}
    latest: bool = False
    reason: str = ""


class SharedKeyUsed(Event, frozen=True, kw_only=True, tag="client.key"):
    """A client read or changed a key that others use at the same time; it asked at ``sent``."""

    via: str
    key: str
    kind: str
    """read, write, or swap: write if the key has the expected value."""
    value: str | None = None
    """What was read, or to be written; None: there is no such key."""
    expected: str | None = None
    outcome: str
    """ok, differs (a swap found another value), refused (it changed nothing) or unknown."""
    sent: float
    reason: str = ""


class SharedLockUsed(Event, frozen=True, kw_only=True, tag="client.lock"):
    """A client took, renewed or gave back a lock that others want too; it asked at ``sent``."""

    via: str
    lock: str
    holder: int
    kind: str
    """take, renew or release."""
    outcome: str
    """ok, differs (another one has it, or its lease has ended), refused or unknown."""
    sent: float
    seconds: float
    """How long it is held at least after this."""
    reason: str = ""


class StoreRead(Event, frozen=True, kw_only=True, tag="read.store"):
    """A node's own store was read, from ``sent`` until ``t``.

    Reads that belong together, one of each node, share a ``round``. ``values`` holds the keys
    asked for by name, None for one that is not there. ``count`` is how many keys below our prefix
    the store holds, ``digest`` a hash over them and their values in order: either may be unknown.
    Of ``asked`` acknowledged keys the reader looked for itself it missed those in ``lacks``.
    ``without_quorum``: too few voters ran, so what the node holds may be outdated.

    ``unread`` is the number of keys that could not be read. If it is not 0, ``values`` holds every key
    that was read, and a `ReadMissed` event gives the reason.
    """

    node: str
    round: int
    sent: float
    values: dict[str, str | None] = {}
    count: int | None = None
    digest: str = ""
    asked: int = 0
    lacks: MissingKeys = MissingKeys()
    without_quorum: bool = False
    unread: int = 0


class StoreDigested(Event, frozen=True, kw_only=True, tag="read.digest"):
    """A digest of everything in a node's own store, whoever wrote it.

    It covers what the node holds of its history between the points ``since`` and ``until``.
    """

    node: str
    round: int
    since: int
    until: int
    digest: str


class ListingRead(Event, frozen=True, kw_only=True, tag="read.listing"):
    """What a node's API lists, compared with its own store of the same ``round``.

    ``lacks`` are keys of the store that the list has not, ``extra`` the other way round. Only of
    systems whose API answers from a cache.
    """

    node: str
    round: int
    sent: float
    count: int
    lacks: MissingKeys = MissingKeys()
    extra: MissingKeys = MissingKeys()


class PeersRead(Event, frozen=True, kw_only=True, tag="read.peers"):
    """The nodes that a node lists as present; written whenever that changed, in ``(since, t]``.

    Only of systems that keep such a list beside Raft's membership.
    """

    node: str
    since: float
    peers: tuple[str, ...]


class ReadMissed(Event, frozen=True, kw_only=True, tag="read.missed"):
    """A node did not answer a read; ``what`` is ``store``, ``digest``, ``listing`` or ``peers``.

    It is also written for a ``digest`` that was skipped on purpose.
    Of ``peers`` only the first miss of a row is written; ``round`` is 0 there.
    """

    node: str
    what: str
    reason: str
    round: int = 0


# --- logs ------------------------------------------------------------------------------------


class LogLine(Event, frozen=True, kw_only=True, tag="log.line"):
    """A line of a node's log that a rule names; ``at`` maps its stamp to our clock."""

    node: str
    marker: str
    level: str
    target: str
    message: str
    at: Interval
    offset: int = 0


class LogTally(Event, frozen=True, kw_only=True, tag="log.tally"):
    """All lines of one template in a node's log, since its logs were last collected.

    ``rule`` is the first rule that names them, empty for none; ``template`` is the message with
    numbers, addresses and ids masked. ``peer`` is the node that a rule found named in the line.
    Lines closer together than two seconds are one of ``spells``; ``examples`` holds the first
    few, without secrets. Of lines below WARN that no rule knows all are one spell, and there are
    no examples.
    """

    node: str
    rule: str
    level: str
    target: str
    template: str
    spells: tuple[LineBurst, ...]
    peer: str = ""
    examples: tuple[str, ...] = ()

    @property
    def count(self) -> int:
        """How many lines there were."""
        return sum(spell.count for spell in self.spells)


class LogCollected(Event, frozen=True, kw_only=True, tag="log.collected"):
    """A node's log was read from ``start`` to ``end`` (bytes) and kept in the run folder.

    ``newest`` is the stamp of its last record on our clock, where that is known.
    """

    node: str
    path: str
    start: int
    end: int
    lines: int
    kept: str = ""
    newest: float | None = None


class LogMissing(Event, frozen=True, kw_only=True, tag="log.missing"):
    """A node's log could not be read: a gap in evidence."""

    node: str
    path: str
    reason: str


# --- drill, check and verdict ----------------------------------------------------------------


class DrillStarted(Event, frozen=True, kw_only=True, tag="drill.started"):
    """A drill begins: what it expects, forbids and needs as evidence.

    ``watch`` is how many seconds watching goes on after its last undo. ``budget`` holds limits in
    seconds: ``outage`` is how long writes may stand still, ``failover`` how long a group may take to
    have another leader; ``stated`` says how each was said; one that stands there holds whatever
    the drill expects. ``keep_data``: what is written stays in the cluster; None when a journal does not say. What lies
    before this event is set-up and is not judged.
    """

    drill: str
    expects: tuple[str, ...]
    forbids: tuple[str, ...] = ()
    evidence: dict[str, int] = {}
    budget: dict[str, float] = {}
    watch: float = 0.0
    leaves: str = "running"
    allow_quorum_loss: bool = False
    keep_data: bool | None = None
    stated: dict[str, str] = {}


class DrillEnded(Event, frozen=True, kw_only=True, tag="drill.ended"):
    """A drill ends; ``aborted`` says why, if it did not run to its end."""

    drill: str
    aborted: str = ""


class FindingMade(Event, frozen=True, kw_only=True, tag="check.finding"):
    """What a check found, as it was judged at the end of the run."""

    drill: str
    check: str
    severity: str
    message: str
    node: str | None = None
    group: str | None = None
    at: float | None = None
    cause: str = ""


class VerdictGiven(Event, frozen=True, kw_only=True, tag="verdict.given"):
    """The verdict of one drill, as it was judged at the end of the run."""

    drill: str
    verdict: str


class LeftoverHealed(Event, frozen=True, kw_only=True, tag="cluster.leftover_healed"):
    """Before a drill began, something that a dead run had left was found or undone."""

    text: str


# --- the cluster lock -------------------------------------------------------------------------


class LockAcquired(Event, frozen=True, kw_only=True, tag="cluster.lock.acquired"):
    """This run holds the cluster lock, on these hosts, in this epoch (it only ever rises).

    ``after`` says whose lock it took over, because it had expired or its holder was dead.
    """

    epoch: int
    hosts: tuple[str, ...]
    life: float
    after: str = ""


class LockRenewedLate(Event, frozen=True, kw_only=True, tag="cluster.lock.renewed_late"):
    """A renewal by a majority came late: this many seconds after the one before."""

    seconds: float


class LockLost(Event, frozen=True, kw_only=True, tag="cluster.lock.lost"):
    """This run lost the lock: hosts refuse its commands from now on."""

    reason: str


class LockReleased(Event, frozen=True, kw_only=True, tag="cluster.lock.released"):
    """This run released the lock."""

    epoch: int


class UnknownEvent(Event, frozen=True, kw_only=True, tag="?"):
    """An event of a kind this version does not know, kept as it was."""

    kind: str
    fields: dict[str, Any] = {}
