"""The `Fault` protocol, and the functions that inject, list and undo faults."""

from collections.abc import Callable, Collection, Sequence
from functools import partial
from typing import ClassVar, Protocol

from raftfleet.errors import PrerequisiteError, try_all
lazy from raftfleet.cluster import TaskControl

from .clock_jump import ClockJump
from .cpu_load import CpuLoad
from .disk import Disk
from .disruptions import disruption_of, watchdog_resets
from .fill_disk import FillDisk
from .host_fault import HostFault
from .kill_process import KillProcess
from .lose_proxy import LoseProxy
from .lose_store import LoseStore
from .partition import Partition
from .pause import Pause
from .power_off import PowerOff
from .reboot import Reboot, ResetHost
from .remove_member import RemoveMember
from .slow_link import SlowLink
from .stop import Stop

__all__ = ["Fault", "inject", "injected", "injected_by", "injects_faults", "stalls_nodes", "undo"]


class Fault(Protocol):
    """The interface of a fault that a drill can inject and undo.

    ``targets`` names the nodes that the fault makes unavailable. They count as down when raftfleet
    checks whether the cluster would keep its quorum.
    """

    kind: ClassVar[str]
    targets: tuple[str, ...]

    def missing(self, control: TaskControl) -> str:
        """Return why the fault cannot be injected or undone on this cluster, or "" if it can."""
        ...

    def inject(self, control: TaskControl) -> bool:
        """Inject the fault and return whether its effect was confirmed.

        The hosts first store instructions for undoing it, which `raftfleet heal` uses if
        raftfleet crashes.
        """
        ...

    @classmethod
    def injected(cls, control: TaskControl) -> tuple[str, ...]:
        """Return the nodes on which this run has an active fault of this kind."""
        ...

    @classmethod
    def undo(cls, control: TaskControl, nodes: Sequence[str]) -> None:
        """Undo faults of this kind on ``nodes``, and change nothing else."""
        ...


_KINDS: tuple[type[Fault], ...] = (
    Pause,
    Partition,
    LoseStore,
    LoseProxy,
    SlowLink,
    Disk,
    FillDisk,
    CpuLoad,
    ClockJump,
    KillProcess,
    PowerOff,
    Reboot,
    ResetHost,
    Stop,
    RemoveMember,
)
"""The kinds of faults, in the order in which they are undone."""

_STALLING: tuple[type[HostFault], ...] = (Pause, Disk, CpuLoad, ClockJump, PowerOff)
"""The faults that can make a node miss its watchdog keep-alive, and so reboot its host."""

_RESTARTING: tuple[type[Fault], ...] = (
    Stop,
    KillProcess,
    PowerOff,
    Reboot,
    ResetHost,
    Disk,
    FillDisk,
)
"""The faults that can end a node's process, so that the node has to be restarted."""

_KILLS = frozenset({"raft_kill", "raft_crash"})


def inject(control: TaskControl, fault: Fault) -> bool:
    """Check that a fault is safe, inject it, and return whether its effect was confirmed.

    Raises `TaskError` if the quorum guard refuses the fault, if the user has not consented to its
    risks, or if a cluster forbids faults. Raises `PrerequisiteError` if a tool or privilege is missing.
    Nothing is changed in these cases. Otherwise the cluster lock is acquired first, to exclude
    other runs.
    """
    control.check_quorum(fault.targets)
    if missing := fault.missing(control):
        hint = "set `leaves: down` under `drill:` if the node does not have to be restored"
        raise PrerequisiteError(missing, hint=None if isinstance(fault, HostFault) else hint)
    if isinstance(fault, _RESTARTING) and control.undoes_faults:
        control.check_restart()
    stalls = isinstance(fault, _STALLING) or (isinstance(fault, Stop) and fault.signal == "KILL")
    resets = watchdog_resets(control, fault.targets) if stalls else ()
    control.consent.require(disruption_of(fault, fault.targets), *resets)
    control.acquire_lock()
    return fault.inject(control)


def injected_by(modules: Collection[str]) -> list[type[HostFault]]:
    """Return the `HostFault` classes that correspond to these playbook module names.

    For example, `raft_slow_link` corresponds to `SlowLink`.
    """
    hosts = [kind for kind in _KINDS if issubclass(kind, HostFault)]
    return [kind for kind in hosts if f"raft_{kind.kind.replace('-', '_')}" in modules]


def injects_faults(modules: Collection[str]) -> bool:
    """Return whether any of the named playbook modules stops, kills or otherwise disrupts a node.

    Membership changes do not count.
    """
    return bool(injected_by(modules) or {"raft_stop", *_KILLS}.intersection(modules))


def stalls_nodes(modules: Collection[str]) -> bool:
    """Return whether any of the named playbook modules kills a node or can make it hang."""
    return not _KILLS.isdisjoint(modules) or any(kind in _STALLING for kind in injected_by(modules))


def injected(control: TaskControl) -> frozenset[tuple[str, str]]:
    """Return this run's active faults as (kind, node) pairs."""
    return frozenset((kind.kind, node) for kind in _KINDS for node in kind.injected(control))


def undo(
    control: TaskControl,
    *,
    only: Collection[str] | None = None,
    keep: Collection[tuple[str, str]] = (),
) -> tuple[str, ...]:
    """Undo the faults that this run injected, and return the names of the affected nodes.

    If ``only`` is given, just the faults on those nodes are undone. ``keep`` lists faults to leave
    active, as (fault kind, node name) pairs. Faults in other clusters are undone unless ``only`` is
    given.
    """
    faults = {
        kind: [
            node
            for node in kind.injected(control)
            if (kind.kind, node) not in keep and (only is None or node in only)
        ]
        for kind in _KINDS
    }
    steps: list[Callable[[], None]] = [partial(kind.undo, control, faults[kind]) for kind in faults]
    # A DCS member cannot start on a host that is still partitioned.
    others, network = control.other_clusters, _KINDS.index(Partition) + 1
    all_steps = [*steps[:network], others.restore_coordinators, *steps[network:], others.restore]
    try_all(all_steps if only is None else steps)
    return tuple(dict.fromkeys(node for nodes in faults.values() for node in nodes))
