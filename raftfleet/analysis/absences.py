"""When nodes were away: down, paused or cut off, from the first sign until they were back.

All checks that judge what the other nodes did meanwhile (logs, leadership, writes, node lists) use
this module, so that they agree on when a node was back.
"""

from __future__ import annotations

import math
from typing import TYPE_CHECKING

from msgspec import field

from raftfleet.journal import events as ev
from raftfleet.journal.cluster_state import ISOLATING
from raftfleet.record import Record

from .exits import plain_signal

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping, Sequence

    from raftfleet.journal.values import Interval

    from .processes import NodeProcess

__all__ = ["Absence", "FaultSpan", "absences", "cause_of_loss", "downtimes", "fault_spans"]


class FaultSpan(Record, frozen=True):
    """A fault from its intent to its undoing, as far as each is known.

    ``confirmed`` is when contact ended, None when nothing says so; ``undone`` likewise. ``index``
    and ``undone_index`` are the events' places in the journal. ``undone_by`` is us, or deadman.
    ``clock_ahead`` and ``settings`` are those of its intent.
    """

    fault: str
    kind: str
    targets: tuple[str, ...]
    peers: tuple[str, ...]
    intended: float
    index: int
    confirmed: Interval | None = None
    undone: Interval | None = None
    undone_index: int = -1
    undone_by: str = ""
    failed: bool = False
    clock_ahead: int = 0
    settings: Mapping[str, float] = field(default_factory=dict)

    @property
    def isolates(self) -> bool:
        """Whether its targets cannot take part in the cluster."""
        return self.kind in ISOLATING and not self.failed

    @property
    def strains(self) -> bool:
        """Whether its targets go on under a strain that may cost them their leadership or life."""
        return self.kind not in ISOLATING and not self.failed

    @property
    def lo(self) -> float:
        """When it began at the earliest."""
        return self.intended

    @property
    def hi(self) -> float:
        """When it was over at the latest."""
        return math.inf if self.undone is None else self.undone.hi


class Absence(Record, frozen=True):
    """A node was away from ``lo`` to ``hi`` (infinite: to the end), and why.

    ``back`` is when it could take part again at the earliest: what the others do from then on may
    already be its doing.

    ``kind`` is stop, kill, removal (it ended as it was removed from its cluster), crash, gone, host
    loss (its host rebooted), start (it was not there before) or the kind of the fault.
    ``peers`` are those it was cut off from; empty: from everybody.
    """

    node: str
    lo: float
    hi: float
    kind: str
    back: float
    peers: frozenset[str] = frozenset()

    @property
    def isolated(self) -> bool:
        """Whether its process lived meanwhile."""
        return self.kind in ISOLATING

    @property
    def known(self) -> bool:
        """Whether its beginning was seen."""
        return self.lo > -math.inf

    def concerns(self, other: str) -> bool:
        """Whether it was away from another node's point of view."""
        return other != self.node and (not self.peers or other in self.peers)


def fault_spans(events: Iterable[tuple[int, ev.Event]]) -> list[FaultSpan]:
    """Return the faults in these events, which come with their indices; in order."""
    found: dict[str, dict[str, object]] = {}
    for index, event in events:
        if isinstance(event, ev.FaultIntent):
            found[event.fault] = {
                "fault": event.fault,
                "kind": event.kind,
                "targets": event.targets,
                "peers": event.peers,
                "intended": event.t,
                "index": index,
                "clock_ahead": event.clock_ahead,
                "settings": event.settings,
            }
        elif isinstance(event, ev.FaultConfirmed) and event.fault in found:
            found[event.fault]["confirmed"] = event.at
        elif isinstance(event, ev.FaultUndone) and event.fault in found:
            found[event.fault] |= {
                "undone": event.at,
                "undone_index": index,
                "undone_by": event.by,
            }
        elif isinstance(event, ev.FaultFailed) and event.fault in found:
            found[event.fault]["failed"] = True
    return [FaultSpan(**fields) for fields in found.values()]  # type: ignore[arg-type]  # built above


def downtimes(processes: Mapping[str, list[NodeProcess]]) -> list[Absence]:
    """Return every time that a node's process was down, in the order in which that began."""
    found = [absence for node in processes for absence in _down(node, processes[node])]
    return sorted(found, key=lambda absence: absence.lo)


def absences(down: Sequence[Absence], faults: Iterable[FaultSpan]) -> Sequence[Absence]:
    """Return every absence of every node, in the order in which they began."""
    isolated = [absence for fault in faults for absence in _isolated(fault)]
    return sorted([*down, *isolated], key=lambda absence: absence.lo) if isolated else down


def _down(node: str, processes: Sequence[NodeProcess]) -> Iterator[Absence]:
    if processes and processes[0].started is not None:
        yield Absence(node, -math.inf, _time_of_return(processes), "start", processes[0].began)
    for position, process in enumerate(processes):
        end = _end(process)
        if end is None:
            continue
        lo, kind = end
        following = processes[position + 1 :]
        back = following[0].began if following else math.inf
        yield Absence(node, lo, _time_of_return(following), kind, back)


def _end(process: NodeProcess) -> tuple[float, str] | None:
    """Return when a process began to end, and how."""
    if process.exited is not None:
        signalled = process.ending_signal
        if signalled is None:
            return process.exited.at.lo, "removal" if process.ended_by_removal else "crash"
        kind = "kill" if plain_signal(signalled.signal) == "KILL" else "stop"
        return signalled.at.lo, kind
    if process.vanished is not None:
        return process.last_seen, cause_of_loss(process)
    return None if process.wiped_at is None else (process.wiped_at, "gone")


def cause_of_loss(process: NodeProcess) -> str:
    """Return what ended a process that nobody saw end, as far as that is known."""
    if process.rebooted:
        return "host loss"
    if process.stop_intent is not None:
        return "kill" if plain_signal(process.stop_intent.signal) == "KILL" else "stop"
    return "gone"


def _time_of_return(processes: Sequence[NodeProcess]) -> float:
    """Return when a node was up again; one that was stopped while it recovered was not yet."""
    for process in processes:
        if process.ready is not None:
            return process.ready.t
        if process.started is None:
            return process.began
    return math.inf


def _isolated(fault: FaultSpan) -> Iterator[Absence]:
    if not fault.isolates:
        return
    back = fault.undone.lo if fault.undone else math.inf
    for target in fault.targets:
        peers = frozenset(fault.peers) - {target}
        yield Absence(target, fault.lo, fault.hi, fault.kind, back, peers)
