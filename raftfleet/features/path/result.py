"""Where the virtual addresses were during a drill, and whether the path failed over."""

from collections.abc import Iterator, Sequence
from typing import Final, Self

from raftfleet.domain.client_path import LOSE_PROXY, LeadsTo
from raftfleet.domain.values import Interval
from raftfleet.features.clients.result import ApplicationClients
from raftfleet.features.endpoints.result import Endpoints
from raftfleet.journal.events import FaultIntent
from raftfleet.judge.analysis.feature_results import FeatureResult
from raftfleet.judge.analysis.spans import longest_of
from raftfleet.util.record import Record
lazy from raftfleet.features.clients.analysis.writes import ObjectWrites
lazy from raftfleet.judge.analysis.drill import DrillFacts

from .domain import holders_of, lost_hosts, unavailability
from .events import AddressesHeld, PathAwaited, PathFound

__all__ = ["ClientPaths", "Holding", "PathFailure", "ProxyLoss"]

_STALLED: Final = 15.0
"""A shorter silence of the application does not show that it was awaited in vain."""
_PROVEN: Final = 5.0
"""This many seconds of it have to be certain. raftfleet's own writes can make the rest ambiguous."""
_HANDOVER: Final = 3.0
"""Two hosts can have an address for this many seconds while it moves."""


class Holding(Record, frozen=True):
    """A period in which a host had a virtual address.

    Attributes:
        end: When the host lost the address, or None if it had it until ``until``.
        delay: The time from the latest fault to ``start``, if the host gained it during the drill.
        is_shared: Whether another working host kept the address too.
        was_vacant: Whether no host had the address for some time before ``start``.
    """

    address: str
    host: str
    start: Interval
    end: Interval | None
    until: float
    is_initial: bool = False
    delay: Interval | None = None
    is_shared: bool = False
    was_vacant: bool = False


class PathFailure(Record, frozen=True):
    """A virtual address or a standby proxy that did not serve the clients when their time had ended.

    Attributes:
        without: The node or proxy that was down, or "" at the end of the drill.
        problem: What was wrong with ``address``. Both are "" if only the standby did not work.
        stalled: The client that did not write, such as "the application", or "".
        is_certain: Whether clients depend on the address, even if none was seen to stall.
        is_duplicate: Whether several working hosts had the address.
    """

    t: float
    without: str
    is_proxy: bool
    address: str = ""
    problem: str = ""
    stalled: str = ""
    is_certain: bool = False
    is_duplicate: bool = False


class ProxyLoss(Record, frozen=True):
    """A proxy that the drill stopped, and the application's outage, if it had one."""

    title: str
    outage: Interval | None
    has_application: bool
    is_examined: bool


class ClientPaths(FeatureResult, frozen=True):
    """The virtual addresses and the stopped proxies. ``holdings`` has one entry per drill."""

    holdings: tuple[tuple[Holding, ...], ...] = ()
    failures: tuple[PathFailure, ...] = ()
    proxies: tuple[ProxyLoss, ...] = ()

    @classmethod
    def of(cls, drill: DrillFacts) -> Self:
        """Derive the result from the events of one drill."""
        found = next(iter(drill.of(PathFound)), PathFound(addresses={}, hosts={}))
        holdings = {address: [*_holdings(drill, address)] for address in found.addresses}
        # An unused address is virtual only if it moves. One that was never seen is on another host.
        addresses = [
            address
            for address, leads_to in found.addresses.items()
            if len({h.host for h in holdings[address]}) > (leads_to is LeadsTo.UNKNOWN)
        ]
        waits = drill.of(PathAwaited)
        return cls(
            (tuple(h for address in addresses for h in holdings[address]),) if addresses else (),
            tuple(f for wait in waits for f in _failures(drill, found, addresses, wait)),
            tuple(_proxy_loss(drill, wait) for wait in waits if wait.is_proxy),
        )


def _readings(drill: DrillFacts, t: float) -> list[AddressesHeld]:
    return [reading for reading in drill.of(AddressesHeld) if reading.t <= t]


def _faults(drill: DrillFacts, t: float) -> list[FaultIntent]:
    active = {fault.fault for fault in drill.faults if fault.lo <= t <= fault.hi}
    return [intent for intent in drill.of(FaultIntent) if intent.fault in active]


def _working_holders(drill: DrillFacts, address: str, t: float) -> list[str]:
    lost = lost_hosts(_faults(drill, t))
    return [host for host in holders_of(address, _readings(drill, t))[0] if host not in lost]


def _holdings(drill: DrillFacts, address: str) -> Iterator[Holding]:
    readings = [reading for reading in drill.of(AddressesHeld) if reading.addresses is not None]
    for index, reading in enumerate(readings):
        earlier = [r.addresses or () for r in readings[:index] if r.host == reading.host]
        if address not in (reading.addresses or ()) or (earlier and address in earlier[-1]):
            continue
        later = (r for r in readings[index:] if r.host == reading.host)
        ends = (Interval(r.since, r.t) for r in later if address not in (r.addresses or ()))
        holders = {*_working_holders(drill, address, reading.t)}
        holders &= {*_working_holders(drill, address, reading.t + _HANDOVER)}
        before = _readings(drill, reading.since - _HANDOVER)
        yield Holding(
            address,
            reading.host,
            Interval(reading.since, reading.t),
            next(ends, None),
            drill.end,
            is_initial=not earlier,
            delay=_delay(drill, reading) if earlier else None,
            is_shared=reading.host in holders and len(holders) > 1,
            was_vacant=bool(before) and not any(holders_of(address, before)),
        )


def _delay(drill: DrillFacts, reading: AddressesHeld) -> Interval | None:
    """Return the time since the latest fault. A kill that accompanies another fault does not count."""
    starts = [Interval(period.start, period.start) for period in drill.fault_periods]
    starts += (fault.confirmed for fault in drill.faults if fault.confirmed)
    earlier = (start for start in starts if start.lo < reading.t)
    fault = max(earlier, key=lambda start: start.lo, default=None)
    return fault and Interval(max(0.0, reading.since - fault.hi), reading.t - fault.lo)


def _objects(drill: DrillFacts) -> list[ObjectWrites]:
    return [each for writes in drill.result(ApplicationClients).writes for each in writes.objects]


def _stalled(drill: DrillFacts, wait: PathAwaited) -> str:
    """Return the client that was awaited in vain, or ""."""
    if not wait.without and drill.result(ApplicationClients).silences:
        return "the application"
    if (objects := _objects(drill)) and all(
        any(
            gap.start.lo <= wait.t - _STALLED and wait.t <= gap.end.hi and gap.length.lo >= _PROVEN
            for gap in each.gaps
        )
        for each in objects
    ):
        return "the application"
    since = max((w.t for w in drill.of(PathAwaited) if w.t < wait.t), default=drill.start)
    stalled = (
        endpoint.label
        for endpoint in drill.result(Endpoints).clients
        for failure in endpoint.failed_recoveries
        if failure.observed and since < failure.t <= wait.t and not endpoint.standard
    )
    return next(stalled, "")


def _failures(
    drill: DrillFacts, found: PathFound, addresses: Sequence[str], wait: PathAwaited
) -> Iterator[PathFailure]:
    stalled, is_explained = _stalled(drill, wait), False
    for address in addresses if stalled else wait.timed_out:
        if problem := _problem(drill, found, address, wait):
            is_explained = True
            is_certain = found.addresses[address] is LeadsTo.PROXY and not _objects(drill)
            is_duplicate = len(_working_holders(drill, address, wait.t)) > 1
            yield PathFailure(
                wait.t,
                wait.without,
                wait.is_proxy,
                address,
                problem,
                stalled,
                is_certain,
                is_duplicate,
            )
    if stalled and wait.is_proxy and not is_explained:
        yield PathFailure(wait.t, wait.without, is_proxy=True, stalled=stalled)


def _problem(drill: DrillFacts, found: PathFound, address: str, wait: PathAwaited) -> str:
    proxy = wait.without * (address in wait.addresses)
    if problem := unavailability(address, _readings(drill, wait.t), _faults(drill, wait.t), proxy):
        return problem
    holders = _working_holders(drill, address, wait.t)
    if holders[1:]:
        return f"was on {' and '.join(holders)} at the same time"
    is_direct = holders and wait.serving and _is_for_writes(drill, found, address)
    if is_direct and {*found.hosts[holders[0]]}.isdisjoint(wait.serving):
        return f"stayed on {holders[0]}, although only {', '.join(wait.serving)} accepted writes"
    return ""


def _is_for_writes(drill: DrillFacts, found: PathFound, address: str) -> bool:
    """Return whether an address leads to its own host's node, which accepted writes at first."""
    leaders = {census.leader for census in drill.result(ApplicationClients).found} - {""}
    first = (found.hosts[h.host] for h in _holdings(drill, address) if h.is_initial)
    return found.addresses[address] is LeadsTo.NODE and leaders <= set[str]().union(*first)


def _proxy_loss(drill: DrillFacts, wait: PathAwaited) -> ProxyLoss:
    began = max((f.lo for f in drill.faults if f.kind == LOSE_PROXY and f.lo < wait.t), default=0.0)
    objects = _objects(drill)
    gaps = (gap for each in objects for gap in each.gaps)
    outage = longest_of(g.length for g in gaps if g.end.lo > began and g.start.hi < wait.t)
    has_endpoint = any(not endpoint.standard for endpoint in drill.result(Endpoints).clients)
    is_examined = bool(objects or has_endpoint or (wait.addresses and drill.of(AddressesHeld)))
    return ProxyLoss(wait.without, outage, bool(objects), is_examined)
