"""Events about the injection and undo of faults."""

from raftfleet.domain.values import Interval

from .base import Event

__all__ = [
    "FaultAcrossClusters",
    "FaultAwaits",
    "FaultConfirmed",
    "FaultDue",
    "FaultFailed",
    "FaultIntent",
    "FaultInterfered",
    "FaultStruck",
    "FaultUndone",
]


class FaultAcrossClusters(Event, frozen=True, kw_only=True, tag="fault.across_clusters"):
    """A fault was injected into a whole host or zone, or into the nodes of several clusters.

    Attributes:
        kind: One of kill, stop, partition, reboot and reset.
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
        kind: One of pause, partition (both directions), partition-in, partition-out,
            blackhole, lose-store, slow-link, fill-disk, hanging-disk, slow-disk,
            failing-disk, power-off, reboot, cpu-load, clock-jump, kill-process and lose-proxy.
        targets: The nodes that the fault is injected into. For lose-proxy, the proxy's host.
        also_on: The further hosts that run the fault's script, such as a proxy's host in a lost zone.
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
    also_on: tuple[str, ...] = ()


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


class FaultInterfered(Event, frozen=True, kw_only=True, tag="fault.interfered"):
    """Something other than raftfleet ended a fault on ``node``, such as a firewall reload.

    Attributes:
        fault: The ID of the fault, or "" if a node was started that the drill had stopped or killed.
        at: When that happened. The fault was last seen in force at the start of the interval.
        reason: The change that was found on the host.
        cluster: The node's cluster, unless that is the cluster under test.
    """

    node: str
    at: Interval
    reason: str
    fault: str = ""
    cluster: str = ""


class FaultUndone(Event, frozen=True, kw_only=True, tag="fault.undone"):
    """A fault was undone at ``at``.

    ``by`` is ``us`` if raftfleet undid it, or ``deadman`` if the safety timer on the host did.
    """

    fault: str
    at: Interval
    by: str = "us"
