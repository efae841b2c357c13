"""The events of a journal. This file is the reference for the format of `journal.jsonl`.

A journal has one JSON object per line. The key ``event`` holds the kind of event, which is the
``tag`` of a class below. The other keys are the fields of that class and of `Event`. A field that
has its default value is omitted. A reader ignores unknown fields, and keeps an event of an unknown
kind as an `UnknownEvent`.

Unless stated otherwise, times are seconds on the monotonic clock of the controller (the machine
that runs raftfleet), and durations are seconds. A change detected by polling happened in the
interval ``(since, t]``. A timestamp taken on a host is mapped to the controller's clock as an
`Interval`, whose width is the uncertainty of the mapping.

An intent event is written before each action and a result event after it, so a truncated journal
still shows which actions may have been in progress.
"""

from __future__ import annotations

from typing import Any

import msgspec

from .log_rules import LineBurst, LogRule
from .tuning import Setting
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
    "AfterStartEnded",
    "ChangeApplied",
    "ClusterDescribed",
    "ClusterGeneration",
    "CoverageSampled",
    "DependentsChecked",
    "DependentsStopped",
    "DrillEnded",
    "DrillStarted",
    "Event",
    "FaultAcrossClusters",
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
    "OperationBegan",
    "OperationEnded",
    "OperationSkipped",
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
    "UndoIncomplete",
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
    """The base class of all events, with the fields that they share.

    Garbage collector tracking is off, because a journal can have millions of events and they form
    no reference cycles.

    Attributes:
        seq: The position in the journal, starting at 1. The `Recorder` assigns it.
        t: The time on the controller's monotonic clock. If it is 0, the `Recorder` sets it to now.
        u: The uncertainty of ``t`` in seconds.
        wall: The Unix time, for display only.
    """

    seq: int = 0
    t: float = 0.0
    u: float = 0.0
    wall: float = 0.0


# --- run and host ----------------------------------------------------------------------------


class RunStarted(Event, frozen=True, kw_only=True, tag="run.started"):
    """The run started. This is the first event of every journal.

    Attributes:
        run: The name of the run.
        argv: The command line.
        versions: The version of each relevant software package.
        seed: The seed for the run's random choices.
        inventory: The address of each inventory host.
        recording: The directory that `raftfleet import` read, or "" if raftfleet ran the drill.
    """

    run: str
    argv: tuple[str, ...]
    versions: dict[str, str]
    seed: int
    inventory: dict[str, str] = {}
    recording: str = ""


class RunError(Event, frozen=True, kw_only=True, tag="run.error"):
    """An error occurred outside any task: an invalid file or argument, or a bug in raftfleet.

    ``exit_code`` is the exit code that this error alone would cause. ``where`` is its location as
    ``file:line:column``, if known.
    """

    message: str
    exit_code: int
    hint: str = ""
    where: str = ""


class RunEnded(Event, frozen=True, kw_only=True, tag="run.ended"):
    """The run ended. This is the last event, and is missing if the controller was killed."""

    exit_code: int
    reason: str = ""


class HostConnected(Event, frozen=True, kw_only=True, tag="host.connected"):
    """A connection to a host was opened. It took ``seconds``, including authentication."""

    host: str
    address: str
    seconds: float


class HostLost(Event, frozen=True, kw_only=True, tag="host.lost"):
    """A host did not respond, or the connection to it was lost."""

    host: str
    reason: str


class HostClockRead(Event, frozen=True, kw_only=True, tag="host.clock"):
    """raftfleet read a host's clocks, in order to convert the host's timestamps to its own.

    The reading was taken between ``sent`` and ``received`` on the controller's clock. ``host_wall``
    is the host's Unix time. ``monotonic`` is its time since boot, which a shell can read and which
    stays valid if the wall clock jumps.
    """

    host: str
    sent: float
    received: float
    monotonic: float
    host_wall: float


# --- play and task ---------------------------------------------------------------------------


class PlayStarted(Event, frozen=True, kw_only=True, tag="play.started"):
    """A play started on ``hosts``.

    ``unmatched`` lists the parts of its host pattern that matched no host. ``check`` is true in
    check mode.
    """

    play: str
    hosts: tuple[str, ...]
    unmatched: tuple[str, ...] = ()
    check: bool = False


class PlayEnded(Event, frozen=True, kw_only=True, tag="play.ended"):
    """A play ended. ``cut`` is true if a failure aborted it on all hosts (`any_errors_fatal`)."""

    play: str
    cut: bool = False


class TaskStarted(Event, frozen=True, kw_only=True, tag="task.started"):
    """A task started.

    Attributes:
        task: The task's number in this run, by which later events refer to it.
        where: Its location as ``file:line``.
        check: Whether it runs in check mode and therefore changes nothing.
        through: ``ansible`` if Ansible runs the module, or "" if raftfleet does.
    """

    task: int
    name: str
    module: str
    where: str = ""
    handler: bool = False
    check: bool = False
    through: str = ""


class TaskProgress(Event, frozen=True, kw_only=True, tag="task.progress"):
    """A running task reported progress, such as bytes sent, a retry, or the state of a wait.

    ``left`` is the number of remaining attempts if the task is being retried.
    """

    task: int
    host: str
    text: str
    done: int | None = None
    total: int | None = None
    left: int | None = None


class TaskCommand(Event, frozen=True, kw_only=True, tag="task.command"):
    """A task is about to run a command or transfer a file. It is recorded only with ``-vvv``.

    ``what`` is ``run``, ``open``, ``put`` or ``get``. ``line`` is the command line or the file's
    path.
    """

    task: int
    host: str
    what: str
    line: str
    become: str = ""


class TaskResult(Event, frozen=True, kw_only=True, tag="task.result"):
    """A task, or one item of its loop, finished on one host.

    Attributes:
        status: ``ok``, ``changed``, ``failed``, ``skipped`` or ``unreachable``.
        result: The value that `register` stores, with secrets masked.
        ignored: Whether a failure was ignored.
        rescued: Whether a `rescue` section handled a failure.
        delegated: The hosts that the task acted on instead of ``host``, separated by commas.
        quiet: Whether the result is too unimportant to display.
        timed_out: Whether the task gave up waiting for a condition, which did not count as a
            failure.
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
    """The product, nodes, timeouts and log rules of the cluster under test.

    This event lets raftfleet check a journal later without any product-specific code.
    """

    system: str
    nodes: tuple[NodeIdentity, ...]
    groups: tuple[str, ...]
    timing: Timing | None
    ports: dict[str, tuple[Port, ...]]
    markers: dict[str, str]
    """The text by which each lifecycle message, such as a shutdown, is recognised in a node's log.

    Keys include ``recovering``, ``joining``, ``shutdown_requested``, ``terminating`` and
    ``forced``.
    """
    exit_bound: float
    """The longest time that a graceful shutdown may take."""
    watchdog: float | None
    """The seconds after which the product aborts a hung shutdown, or None if it never does."""
    poll_period: float
    """The interval between two status polls of a node."""
    build: str = ""
    cluster: str = ""
    """The cluster's name: the variable `raft_cluster`, or else the name of its inventory group."""
    log_rules: tuple[LogRule, ...] = ()
    """The rules that classify the lines of a node's log."""
    vote_order: VoteOrder = VoteOrder.TERM
    """How the product decides which of two leaders is the newer."""
    lacks: tuple[str, ...] = ()
    """The optional features, such as ``writes`` or ``logs``, that the product's adapter omits."""
    inapplicable: tuple[str, ...] = ()
    """The optional adapter features that make no sense for this product, such as ``terms``."""
    exit_status: int = 0
    """The exit status of a graceful shutdown."""
    may_lose: MayLose | None = None
    """Which acknowledged writes a failover is allowed to lose, or None if it must lose none."""
    may_forget: MayLose | None = None
    """The acknowledged writes that the configuration allows a power failure to lose."""
    discards: bool = False
    """Whether a node may discard the tail of its log to follow a new leader.

    If so, applied indexes are comparable only within a term.
    """
    why_lacking: dict[str, str] = {}
    """The reason why each part in ``lacks`` is missing, if the adapter gives one."""
    logs_when_idle: bool = True
    """Whether even an idle node logs at least one line per minute."""
    votes: Votes = Votes()
    """The cluster's rules for electing a leader and acknowledging a write."""
    log_rules_in: str = ""
    """The place where the user can edit ``log_rules``. It is quoted in advice to the user."""
    simulated: tuple[str, ...] = ()
    """The nodes that run a simulator instead of the real product."""
    discards_late: bool = False
    """Whether a follower can report a new leader's term first, and roll entries back afterwards."""
    forwards_reads: bool = False
    """Whether followers forward reads to the leader, so that only the leader's data can be read."""
    settings: tuple[Setting, ...] = ()
    """The product's settings that recommendations refer to, with the values that they propose."""
    dynamic_groups: bool = False
    """Whether Raft groups other than ``groups`` come and go, with replicas on only some nodes."""

    @property
    def product(self) -> str:
        """The system's name and version, preceded by "simulated" if any node is a simulator."""
        product = f"{self.system} {self.build}".strip()
        if not self.simulated:
            return product
        partly = "partly " if len(self.simulated) < len(self.nodes) else ""
        return f"{partly}simulated {product}"

    def vote(self, node: str, term: int) -> tuple[int, int, str]:
        """Return a key that sorts leaders by election order, given a leader and its term.

        The key is based on the term. Some products also use the node ID to break ties. Two leaders
        with the same key violate election safety.
        """
        if self.vote_order is VoteOrder.TERM:
            return (term, 0, "")
        node_id = next((member.id for member in self.nodes if member.name == node), node)
        return (term, len(node_id), node_id)


class ClusterGeneration(Event, frozen=True, kw_only=True, tag="cluster.generation"):
    """All nodes start over with empty data, so terms and indexes may be lower than before."""

    generation: int


class WaitBegan(Event, frozen=True, kw_only=True, tag="cluster.wait_began"):
    """raftfleet began to wait for the condition ``what``, for at most ``timeout`` seconds.

    ``wait`` is a number that links this event to its `WaitEnded`.
    """

    wait: int
    what: str
    timeout: float


class WaitEnded(Event, frozen=True, kw_only=True, tag="cluster.wait_ended"):
    """raftfleet stopped waiting for a condition.

    If the condition was not ``met``, ``last_seen`` describes the state that was last observed.
    """

    wait: int
    met: bool
    last_seen: str = ""


class SettingsDiffer(Event, frozen=True, kw_only=True, tag="cluster.settings_differ"):
    """The running ``nodes`` have settings that differ from those in the inventory.

    ``text`` describes the difference. When raftfleet restarts these nodes, it keeps their current
    settings.
    """

    nodes: tuple[str, ...]
    text: str


class UndoIncomplete(Event, frozen=True, kw_only=True, tag="cluster.undo_incomplete"):
    """A warning before a fault: if the controller dies, the hosts cannot fully undo it on their own.

    ``text`` explains why.
    """

    text: str


class NodeDeployed(Event, frozen=True, kw_only=True, tag="node.deployed"):
    """A node's binary is deployed at ``path`` on its host, and has the SHA-256 hash ``digest``."""

    node: str
    path: str
    digest: str


class NodeVersion(Event, frozen=True, kw_only=True, tag="node.version"):
    """A node reported the product version that it runs."""

    node: str
    version: str


class UpgradeBegan(Event, frozen=True, kw_only=True, tag="node.upgrade_began"):
    """A node is about to get a new binary or new settings. ``back`` is true for a rollback."""

    node: str
    back: bool = False


class UpgradeEnded(Event, frozen=True, kw_only=True, tag="node.upgrade_ended"):
    """A node is ready again after its upgrade or rollback.

    This event is not recorded if the upgrade failed.
    """

    node: str
    back: bool = False


class NodeFound(Event, frozen=True, kw_only=True, tag="node.found"):
    """raftfleet looked for a node's process on its host.

    ``incarnation`` identifies the process by PID and start time, and is None if none is running.
    """

    node: str
    incarnation: Incarnation | None


class NodeStartIntent(Event, frozen=True, kw_only=True, tag="node.start_intent"):
    """A node is about to be started."""

    node: str


class NodeStarted(Event, frozen=True, kw_only=True, tag="node.started"):
    """A node's process started at ``at``. It is not necessarily ready yet.

    Attributes:
        executable: The digest of the running binary.
        sigign: The mask of ignored signals, from ``SigIgn`` in /proc/PID/status.
        empty: Whether its data directories were empty before the start. None if not checked.
    """

    node: str
    incarnation: Incarnation
    at: Interval
    executable: str = ""
    sigign: str = ""
    empty: bool | None = None


class AfterStartEnded(Event, frozen=True, kw_only=True, tag="node.after_start"):
    """raftfleet ran the ``step`` that a node needs after each start, such as unsealing.

    ``error`` is empty if the step succeeded. Repeated identical errors are recorded once.
    """

    node: str
    step: str
    error: str = ""


class NodeReady(Event, frozen=True, kw_only=True, tag="node.ready"):
    """A started node is ready: its process is still alive and listens on all of its ports.

    ``seen_by`` lists the live nodes that report it as a voter in every Raft group. ``since`` is the
    last time at which one of its ports was found closed, or None if that never happened.
    """

    node: str
    incarnation: Incarnation
    listening: tuple[str, ...]
    seen_by: tuple[str, ...]
    since: float | None = None


class NodeStopIntent(Event, frozen=True, kw_only=True, tag="node.stop_intent"):
    """A node is about to be sent ``signal``, and will have ``grace`` seconds to exit.

    ``leads`` lists the Raft groups of which it is currently leader.
    """

    node: str
    signal: str
    grace: float
    leads: tuple[str, ...] = ()


class NodeSignalled(Event, frozen=True, kw_only=True, tag="node.signalled"):
    """A signal was sent to a node's process at ``at``."""

    node: str
    signal: str
    incarnation: Incarnation
    at: Interval
    sigign: str = ""


class NodeExited(Event, frozen=True, kw_only=True, tag="node.exited"):
    """A node's process exited at ``at``.

    ``status`` is its exit status, the negated number of the signal that killed it, or None if
    unknown. ``latency`` is the time from raftfleet's ``signal`` to the exit, measured on the host.
    It is None if raftfleet sent no signal. ``host_time`` is the time of the exit in seconds since
    the host booted.
    """

    node: str
    incarnation: Incarnation
    at: Interval
    status: int | None
    latency: Interval | None = None
    signal: str = ""
    host_time: Interval | None = None


class NodeNotExited(Event, frozen=True, kw_only=True, tag="node.not_exited"):
    """A node's process was still running when the time allowed for it to exit had passed.

    ``sigign`` is the mask of ignored signals, from ``SigIgn`` in /proc/PID/status.
    """

    node: str
    incarnation: Incarnation
    signal: str
    waited: float
    sigign: str = ""


class NodeSupervised(Event, frozen=True, kw_only=True, tag="node.supervised"):
    """A supervisor, such as the kubelet, is configured to kill this node if it stops responding.

    ``kills_after`` is the minimum number of seconds without a response before the kill. ``by``
    names the supervisor and its setting.
    """

    node: str
    by: str
    kills_after: float


class SupervisorKilled(Event, frozen=True, kw_only=True, tag="node.supervisor_killed"):
    """systemd killed a node's process, according to the node's host.

    ``reason`` is systemd's result for the unit: ``watchdog`` or ``timeout``.
    """

    node: str
    incarnation: Incarnation
    reason: str


class DependentsStopped(Event, frozen=True, kw_only=True, tag="node.dependents_stopped"):
    """Stopping a node also stops these active systemd ``units``, because they depend on its unit."""

    node: str
    units: tuple[str, ...]


class DependentsChecked(Event, frozen=True, kw_only=True, tag="node.dependents_checked"):
    """After restarting a node, raftfleet checked the systemd units that had stopped with it.

    These units depend on the node's unit. ``active`` lists those that run again, and ``down`` lists
    those that do not.
    """

    node: str
    active: tuple[str, ...] = ()
    down: tuple[str, ...] = ()


class NodeWiped(Event, frozen=True, kw_only=True, tag="node.wiped"):
    """A node's data was deleted, so its terms and indexes may be lower than before."""

    node: str
    paths: tuple[str, ...]


class MemberChangeIntent(Event, frozen=True, kw_only=True, tag="member.change_intent"):
    """The leader is about to be asked to make a node a learner or a voter, or to remove it."""

    node: str
    to: MemberState


class MemberChanged(Event, frozen=True, kw_only=True, tag="member.changed"):
    """A membership change took effect. ``at`` is when the leaders of all Raft groups reported it."""

    node: str
    to: MemberState
    at: Interval


class MemberChangeFailed(Event, frozen=True, kw_only=True, tag="member.change_failed"):
    """A membership change had not taken effect when raftfleet stopped retrying it.

    If ``refused`` is true, the cluster rejected the change, so it cannot take effect later either.
    """

    node: str
    to: MemberState
    reason: str
    refused: bool = False


class OperationBegan(Event, frozen=True, kw_only=True, tag="operation.began"):
    """A product's command for a planned operation is about to be sent to a node.

    Attributes:
        kind: "switchover" or "maintenance".
        name: The name of the product's command.
        candidate: The node that a switchover is to make leader, or "" for any node.
        may_lose: Whether a switchover is allowed to lose the same writes as a failover.
        discards: The data that a maintenance command deletes irreversibly, or "".
    """

    kind: str
    name: str
    node: str
    candidate: str = ""
    may_lose: bool = False
    discards: str = ""


class OperationEnded(Event, frozen=True, kw_only=True, tag="operation.ended"):
    """A node's switchover or maintenance command ended. ``problem`` is why it failed, or ""."""

    node: str
    problem: str = ""


class OperationSkipped(Event, frozen=True, kw_only=True, tag="operation.skipped"):
    """A maintenance command was not run on a node, for example because a permission is missing."""

    name: str
    node: str
    reason: str


class NodeBusy(Event, frozen=True, kw_only=True, tag="node.cpu"):
    """A node's process used ``cpu`` seconds of user and system CPU time in ``(since, t]``.

    ``waited`` is the time that its threads were runnable but waiting for a CPU. ``state`` is the
    kernel's process state at ``t``: R, S, D, T or Z.
    """

    node: str
    incarnation: Incarnation
    since: float
    cpu: float
    state: str = ""
    waited: float = 0.0


class NodeActivity(Event, frozen=True, kw_only=True, tag="node.activity"):
    """A node logged the start or end of an operation, such as taking or receiving a snapshot.

    This event is recorded only while raftfleet waits to inject a fault during that operation.
    """

    node: str
    activity: str
    begins: bool
    at: Interval


# --- faults ----------------------------------------------------------------------------------


class FaultAcrossClusters(Event, frozen=True, kw_only=True, tag="fault.across_clusters"):
    """A fault was injected into a whole host or zone, or into the nodes of several clusters.

    Attributes:
        kind: One of kill, stop and partition.
        selection: The task's `node` argument, such as "zone a".
        cluster: The name of the cluster under test.
        nodes: The target nodes, by the name of their cluster.
        without_quorum: The clusters that have no quorum without the target nodes.
        coordinators: The clusters that elect the leader of the cluster under test, such as its DCS.
    """

    kind: str
    selection: str
    cluster: str
    nodes: dict[str, tuple[str, ...]]
    without_quorum: tuple[str, ...] = ()
    coordinators: tuple[str, ...] = ()


class FaultAwaits(Event, frozen=True, kw_only=True, tag="fault.awaits"):
    """A task began to wait for a condition, such as a snapshot, before it injects its fault.

    Attributes:
        wait: A number that links this event to its `FaultDue` and `FaultStruck` events.
        fault: The playbook module that will inject the fault.
        condition: A name from `conditions.CONDITIONS`.
        who: The task's selection of the nodes to watch for the condition.
        within: The timeout of the wait, in seconds.
    """

    wait: int
    fault: str
    condition: str
    who: str
    within: float


class FaultDue(Event, frozen=True, kw_only=True, tag="fault.due"):
    """The trigger condition of a fault, such as a running snapshot, began on ``node`` at ``at``.

    The fault is injected immediately afterwards.
    """

    wait: int
    node: str
    at: Interval


class FaultStruck(Event, frozen=True, kw_only=True, tag="fault.struck"):
    """A fault was injected into ``nodes`` after its trigger condition, such as a snapshot, began.

    If the injection failed, ``reason`` gives the cause.
    """

    wait: int
    nodes: tuple[str, ...] = ()
    reason: str = ""


class FaultIntent(Event, frozen=True, kw_only=True, tag="fault.intent"):
    """A fault is about to be injected. This is recorded before any host is changed.

    Stopping or killing a node with a signal is recorded as ``node.*`` events instead.

    Attributes:
        fault: The ID by which later events refer to this fault.
        kind: One of pause, partition (both directions), partition-in, partition-out, lose-store,
            slow-link, fill-disk, hanging-disk, slow-disk, failing-disk, power-off, cpu-load,
            clock-jump and kill-process.
        targets: The nodes that the fault is injected into.
        peers: For a network fault, the nodes at the other end of the affected links.
        clock_ahead: The offset of the targets' wall clocks during the fault, in seconds. It also
            shifts the timestamps in their logs.
        settings: The fault's parameters, such as ``delay`` (seconds), ``loss`` and ``percent``.
            Journals of older versions omit them.
    """

    fault: str
    kind: str
    targets: tuple[str, ...]
    peers: tuple[str, ...] = ()
    clock_ahead: int = 0
    settings: dict[str, float] = {}


class FaultConfirmed(Event, frozen=True, kw_only=True, tag="fault.confirmed"):
    """A fault took effect at time ``at``. For a partition, that is when contact was lost.

    If the fault targeted several nodes simultaneously, ``struck`` holds the time at which it took
    effect on each node, as measured on that node's host. ``host_times`` holds, for each target
    node, when the fault was injected in seconds since that node's host booted.
    """

    fault: str
    at: Interval
    struck: dict[str, Interval] = {}
    host_times: dict[str, Interval] = {}


class FaultFailed(Event, frozen=True, kw_only=True, tag="fault.failed"):
    """A fault did not take effect, or its effect could not be confirmed. It has been undone."""

    fault: str
    reason: str


class FaultUndone(Event, frozen=True, kw_only=True, tag="fault.undone"):
    """A fault was undone at ``at``.

    ``by`` is ``us`` if raftfleet undid it, or ``deadman`` if the safety timer on the host did.
    """

    fault: str
    at: Interval
    by: str = "us"


# --- node status -----------------------------------------------------------------------------


class StatusSeen(Event, frozen=True, kw_only=True, tag="status.seen"):
    """A node responded to a status poll. Any change in its status happened in ``(since, t]``.

    ``groups`` normally contains only the Raft groups whose status changed. It contains all Raft
    groups every few seconds, and after a failed poll.
    """

    node: str
    since: float
    groups: dict[str, GroupStatus]


class StatusMissed(Event, frozen=True, kw_only=True, tag="status.missed"):
    """A node stopped responding to status polls. Only the first failure of a streak is recorded.

    ``since`` is the time of its last response.
    """

    node: str
    since: float
    reason: str


class CoverageSampled(Event, frozen=True, kw_only=True, tag="status.coverage"):
    """Summarises the status polls of the past second, per node.

    ``polls`` and ``misses`` count all polls and failed polls. ``gap`` is the longest time without a
    response.
    """

    polls: dict[str, int]
    misses: dict[str, int]
    gap: dict[str, float]


class StoreLed(Event, frozen=True, kw_only=True, tag="store.led"):
    """The coordinator's own cluster elected a new leader, or lost its leader.

    The coordinator is the external service, such as Patroni's configuration store or the Sentinels,
    that chooses the leader of the cluster under test. The change happened between ``since`` and
    ``t``. ``leader`` is "" while the coordinator has no leader, and so cannot perform a failover.
    """

    since: float
    leader: str = ""


# --- writes and reads ------------------------------------------------------------------------


class WriterStarted(Event, frozen=True, kw_only=True, tag="write.writer_started"):
    """A test client (a writer) started to send a stream of writes to the node ``via``.

    Its writes are recorded only when they end. If the journal is truncated, one more write may have
    been in flight.

    Attributes:
        kind: ``register`` overwrites a few keys with increasing values, with one writer per key.
            ``create`` writes each key once.
        period: The fixed interval between writes. If 0, each write follows the previous response.
        prefix: The prefix of all keys that it writes.
    """

    writer: str
    kind: str
    via: str
    period: float = 0.0
    prefix: str = ""


class WriterStopped(Event, frozen=True, kw_only=True, tag="write.writer_stopped"):
    """A test client stopped sending writes. Every write that it sent has a `WriteEnded` event."""

    writer: str


class WriteEnded(Event, frozen=True, kw_only=True, tag="write.ended"):
    """A write through the node ``via`` completed, failed or timed out at ``t``.

    Attributes:
        sent: When the write was sent.
        outcome: ``ok`` if it was acknowledged, ``refused`` if it certainly had no effect, and
            otherwise ``unknown``. An unknown write may have been applied, or may be applied later.
        intended: When the write was scheduled. A delayed write is measured from this time.
        reason: The response or error as text.
        legs: The individual requests, if there were several, as after a redirect to the leader.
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
    """A test client fell behind its schedule and skipped ``count`` writes.

    They were due from ``intended`` to ``until``. That period counts as an outage.
    """

    writer: str
    via: str
    intended: float
    until: float
    count: int
    reason: str = ""


class WritesRemoved(Event, frozen=True, kw_only=True, tag="write.removed"):
    """A drill's test data was deleted: ``count`` keys that start with ``prefix``.

    ``left`` describes the keys whose deletion failed and that may still exist.
    """

    prefix: str
    count: int
    left: MissingKeys = MissingKeys()


class ChangeApplied(Event, frozen=True, kw_only=True, tag="kubernetes.applied"):
    """A change was submitted to a Kubernetes API server, as `kubectl apply` would do.

    The machine ``host`` sent the request at time ``sent``, and it ended at ``t``. ``server``
    identifies the API server, either by the name of the node on the same host or by the cluster's
    shared API address. ``reason`` is the error, or "" on success.
    """

    server: str
    host: str
    sent: float
    reason: str = ""


class ReadEnded(Event, frozen=True, kw_only=True, tag="read.ended"):
    """A client read through the node ``via`` ended at ``t``.

    If ``latest`` is true, the product guarantees that the result includes every acknowledged write.
    Otherwise the node served it from its local data, which can be stale. If the read failed,
    ``values`` is empty and ``reason`` holds the error.
    """

    via: str
    sent: float
    values: dict[str, str | None] = {}
    latest: bool = False
    reason: str = ""


class SharedKeyUsed(Event, frozen=True, kw_only=True, tag="client.key"):
    """A client read, wrote or compare-and-swapped a key that several clients use concurrently.

    The operation ran from ``sent`` to ``t``. These events are checked for linearizability.
    """

    via: str
    key: str
    kind: str
    """``read``, ``write`` or ``swap`` (compare-and-swap against ``expected``)."""
    value: str | None = None
    """The value that was read or was to be written. None means that the key does not exist."""
    expected: str | None = None
    outcome: str
    """``ok``, ``differs`` (a swap found another value), ``refused`` (no effect) or ``unknown``."""
    sent: float
    reason: str = ""


class SharedLockUsed(Event, frozen=True, kw_only=True, tag="client.lock"):
    """A client tried to take, renew or release a lock for which several clients compete.

    The operation ran from ``sent`` to ``t``.
    """

    via: str
    lock: str
    holder: int
    kind: str
    """The operation: ``take``, ``renew`` or ``release``."""
    outcome: str
    """``ok``, ``differs`` (another holder, or the lease expired), ``refused`` or ``unknown``."""
    sent: float
    seconds: float
    """The lease on the lock lasts at least this many seconds from the time ``sent``."""
    reason: str = ""


class StoreRead(Event, frozen=True, kw_only=True, tag="read.store"):
    """raftfleet read the test data from one replica's local data, between ``sent`` and ``t``.

    Attributes:
        round: Reads of different nodes with the same round number are compared.
        values: The value of each key that was requested by name, or None for a missing key.
        count: The number of keys with the drill's prefix, or None if unknown.
        digest: A hash of those keys and their values in sorted order, or "" if unknown.
        asked: The number of acknowledged keys whose presence was verified during the read.
        lacks: The keys that failed that verification because they were missing.
        without_quorum: Whether too few voters were running, so that the data may be stale.
        unread: The number of keys that could not be read. If it is not 0, ``values`` holds every
            key that was read, and a `ReadMissed` event gives the reason.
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
    """A replica reported a checksum of its local data, covering both test and application keys.

    The checksum covers the revisions from ``since`` to ``until``. Only checksums of the same range
    of revisions are comparable.
    """

    node: str
    round: int
    since: int
    until: int
    digest: str


class ListingRead(Event, frozen=True, kw_only=True, tag="read.listing"):
    """The key listing of a node's API was compared with the keys that the node has stored.

    ``lacks`` are stored keys that are missing from the listing, and ``extra`` are listed keys that
    are not stored. This is recorded only for products whose API serves listings from a cache.
    """

    node: str
    round: int
    sent: float
    count: int
    lacks: MissingKeys = MissingKeys()
    extra: MissingKeys = MissingKeys()


class PeersRead(Event, frozen=True, kw_only=True, tag="read.peers"):
    """A node's list of live peers changed to ``peers`` in ``(since, t]``.

    This is recorded only for products that keep such a list in addition to the Raft membership.
    """

    node: str
    since: float
    peers: tuple[str, ...]


class ReadMissed(Event, frozen=True, kw_only=True, tag="read.missed"):
    """raftfleet failed to read something from a node.

    ``what`` is ``store`` (its local data), ``digest`` (a checksum of that data), ``listing`` (its
    API's list of keys) or ``peers`` (its list of live nodes).

    This event is also recorded if raftfleet deliberately did not request a checksum. If reads of
    ``peers`` fail repeatedly, only the first failure is recorded, with ``round`` set to 0.
    """

    node: str
    what: str
    reason: str
    round: int = 0


# --- logs ------------------------------------------------------------------------------------


class LogLine(Event, frozen=True, kw_only=True, tag="log.line"):
    """A node logged a known lifecycle line, such as the one that announces its shutdown.

    ``marker`` names the kind of line. ``at`` is its time on the controller's clock.
    """

    node: str
    marker: str
    level: str
    target: str
    message: str
    at: Interval
    offset: int = 0


class LogTally(Event, frozen=True, kw_only=True, tag="log.tally"):
    """A summary of similar lines that a node logged since its log was last collected.

    Lines below the level WARN are only counted, unless they match a log rule or are worded like
    an error. They have no examples, and form a single burst.

    Attributes:
        rule: The first log rule that matches the lines, or "" if none does.
        template: The message with numbers, addresses and IDs masked.
        spells: The bursts of lines. Lines less than two seconds apart belong to the same burst.
        peer: The node that the lines refer to, if the rule extracts one.
        examples: The first few lines, with secrets masked.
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
        """The number of log lines that this event summarises."""
        return sum(spell.count for spell in self.spells)


class LogCollected(Event, frozen=True, kw_only=True, tag="log.collected"):
    """A node's log was copied to the run directory, from byte ``start`` to byte ``end``.

    ``kept`` is the copy's path, relative to the run directory. ``newest`` is the time of the last
    record on the controller's clock, if known.
    """

    node: str
    path: str
    start: int
    end: int
    lines: int
    kept: str = ""
    newest: float | None = None


class LogMissing(Event, frozen=True, kw_only=True, tag="log.missing"):
    """A node's log could not be read, so checks that need it have incomplete evidence.

    If ``truncated`` is set, the log exceeded the size limit, and only its middle is missing.
    """

    node: str
    path: str
    reason: str
    truncated: bool = False


# --- drill, check and verdict ----------------------------------------------------------------


class DrillStarted(Event, frozen=True, kw_only=True, tag="drill.started"):
    """A drill started, with these checks and limits. Earlier events are setup and are not checked.

    Attributes:
        drill: The drill's ID.
        expects: The checks that must pass.
        forbids: The checks whose warnings count as violations.
        evidence: The minimum counts, such as of acknowledged writes, that a pass requires.
        budget: Limits in seconds. ``outage`` limits how long writes may stall, and ``failover`` how
            long a Raft group may take to elect a new leader.
        watch: How long the cluster is observed after the last fault is undone.
        leaves: Whether the drill leaves the cluster ``running`` or ``down``.
        allow_quorum_loss: Whether faults are allowed to break the quorum.
        keep_data: Whether the written keys stay in the cluster. None if the journal does not record
            it.
        stated: For each limit that the user set explicitly, how it was set. Such a limit is
            enforced regardless of ``expects``.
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
    """A drill ended. If it was aborted, ``aborted`` gives the reason."""

    drill: str
    aborted: str = ""


class FindingMade(Event, frozen=True, kw_only=True, tag="check.finding"):
    """A finding that a check reported when the drill was judged at the end of the run."""

    drill: str
    check: str
    severity: str
    message: str
    node: str | None = None
    group: str | None = None
    at: float | None = None
    cause: str = ""


class VerdictGiven(Event, frozen=True, kw_only=True, tag="verdict.given"):
    """The verdict that a drill received at the end of the run."""

    drill: str
    verdict: str


class LeftoverHealed(Event, frozen=True, kw_only=True, tag="cluster.leftover_healed"):
    """raftfleet found, or cleaned up, something that an earlier interrupted run left behind.

    An example is a fault that was still active. ``text`` describes what was found or done.
    """

    text: str


# --- the cluster lock -------------------------------------------------------------------------


class LockAcquired(Event, frozen=True, kw_only=True, tag="cluster.lock.acquired"):
    """This run acquired the exclusive lock that keeps other raftfleet runs off the cluster.

    ``hosts`` lists the hosts that granted the lock. ``epoch`` is the fencing token, which only
    increases. ``life`` is the lock's time to live in seconds. If the lock was taken over because it
    had expired or its holder had died, ``after`` describes that holder.
    """

    epoch: int
    hosts: tuple[str, ...]
    life: float
    after: str = ""


class LockRenewedLate(Event, frozen=True, kw_only=True, tag="cluster.lock.renewed_late"):
    """This run renewed its exclusive lock on the cluster later than planned.

    ``seconds`` passed between two successful renewals on a majority of the hosts.
    """

    seconds: float


class LockLost(Event, frozen=True, kw_only=True, tag="cluster.lock.lost"):
    """This run lost its exclusive lock on the cluster, so hosts refuse its commands from now on."""

    reason: str


class LockReleased(Event, frozen=True, kw_only=True, tag="cluster.lock.released"):
    """This run released its exclusive lock on the cluster, so that another run can start."""

    epoch: int


class UnknownEvent(Event, frozen=True, kw_only=True, tag="?"):
    """An event of a kind that this version does not define, with its fields preserved."""

    kind: str
    fields: dict[str, Any] = {}
