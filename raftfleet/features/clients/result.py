"""What became of the application's own clients in a drill."""

from collections.abc import Iterator
from typing import Final, Self

from msgspec.structs import replace

from raftfleet.domain.claims import Evidence, UnknownClaim
from raftfleet.domain.cluster.dynamic_groups import some_of
from raftfleet.domain.values import Interval
from raftfleet.judge.analysis.contribution import Contribution, PathOutage
from raftfleet.judge.analysis.feature_results import FeatureResult
from raftfleet.judge.analysis.measurements import APPLICATION, Measurement
from raftfleet.judge.analysis.spans import longest_of
from raftfleet.util.record import Record
lazy from raftfleet.judge.analysis.drill import DrillFacts

from .analysis.connections import ClientFate, Outcome, fate_of, keeps_connecting
from .analysis.writes import ApplicationWrites
from .domain.rejections import ACCESS, QUIET, blamed_clients, is_everywhere
from .domain.writes import longest_usual_pause
from .events import (
    Client,
    ClientsFollowed,
    ClientsFound,
    Rejection,
    RejectionsChecked,
    WriteCounters,
    WritesAwaited,
)

__all__ = ["CHECK", "ApplicationClients", "Lockout", "Silence"]

CHECK: Final = "clients-recover"
_SUBJECT: Final = "the application's own clients"
_WRITES: Final = "the application's writes"
_HINT: Final = (
    "compare it with the outage on the nodes. The difference is spent in the application's timeouts "
    "and retries, or in the health checks of a proxy"
)
_KEEPS_TRYING: Final = 3
"""The readings with new rejections that show that a client keeps trying."""


class Lockout(Record, frozen=True):
    """A rejection that continued until the recovery timeout, and the clients that it can concern."""

    rejection: Rejection
    clients: tuple[Client, ...]
    checked: RejectionsChecked
    former_leader: str

    @property
    def is_accepted(self) -> bool:
        """Whether the user has accepted every client that it can concern."""
        return all(client.accepted for client in self.clients)

    @property
    def subject(self) -> str:
        """The client, or the clients of which at least one is rejected."""
        names = some_of([client.label for client in self.clients])
        return f"one of the clients {names}" if self.clients[1:] else f"the client {names}"

    @property
    def message(self) -> str:
        """A sentence that names the client, the node and the product's error."""
        rejection = self.rejection
        seconds = rejection.last - self.checked.since
        return (
            f"{self.subject} worked before the fault, but {rejection.node} still rejected it "
            f"{seconds:.0f} s after the cluster had recovered: {rejection.text}"
        )


class Silence(Record, frozen=True):
    """The application wrote steadily before the fault, and not in ``waited`` seconds after the recovery.

    Attributes:
        attempts: The evidence that it keeps trying, or "" if it can have died or ended.
        unread: Why a running node's counters could not be read, or "".
        accepted: The user's reason, if only accepted clients were affected.
    """

    waited: float
    attempts: str = ""
    unread: str = ""
    accepted: str = ""


class ApplicationClients(FeatureResult, frozen=True):
    """The clients of one or more drills.

    Attributes:
        found: The census before each drill. A journal of an earlier release has none.
        writes: The application's writes in each drill that counted them.
        silences: The drills after which the application did not write.
        fates: The outcome of each client in each drill, the busiest first.
        unattributed: The repeated rejections that do not prove that a known client is broken.
        unread: For each node whose rejections could not be read, the reason.
    """

    found: tuple[ClientsFound, ...] = ()
    fates: tuple[ClientFate, ...] = ()
    lockouts: tuple[Lockout, ...] = ()
    unattributed: tuple[Rejection, ...] = ()
    unread: tuple[tuple[str, str], ...] = ()
    writes: tuple[ApplicationWrites, ...] = ()
    silences: tuple[Silence, ...] = ()

    @classmethod
    def of(cls, drill: DrillFacts) -> Self:
        """Derive the result from the events of one drill."""
        found = next(iter(drill.of(ClientsFound)), None)
        if found is None:
            return cls()
        result = cls._of_clients(drill, found)
        for counters in drill.of(WriteCounters):
            if found.is_accepted:
                writes = ApplicationWrites(unknown="all its clients are in `raft_accepted_clients`")
            else:
                writes = ApplicationWrites.of(drill, counters)
            silences = (_silence(drill, result, writes),) if writes.is_silent else ()
            result = replace(result, writes=(writes,), silences=silences)
        return result

    @classmethod
    def _of_clients(cls, drill: DrillFacts, found: ClientsFound) -> Self:
        followed = next(iter(drill.of(ClientsFollowed)), None)
        checked = next(iter(drill.of(RejectionsChecked)), None)
        if followed is None:
            reason = "the drill ended early"
            unknown = (ClientFate(c, Outcome.UNKNOWN, reason=reason) for c in found.clients)
            return cls((found,), tuple(unknown))
        lockouts, unattributed = _attributed(found, checked) if checked else ((), ())
        since = max(drill.start, min((lo for lo, _ in drill.disruptions), default=drill.start))
        rejected = {
            client.address: ClientFate(
                client, Outcome.REJECTED, each.rejection.node, rejection=each.rejection, since=since
            )
            for each in lockouts
            for client in each.clients
        }
        fates = (rejected.get(c.address) or fate_of(c, drill, followed) for c in found.clients)
        unread = checked.unknown.items() if checked else ()
        return cls((found,), tuple(fates), lockouts, unattributed, tuple(unread))

    def in_brief(self) -> Self:
        """Return the result without the list of clients of each census, which `fates` repeats."""
        return replace(self, found=tuple(replace(found, clients=()) for found in self.found))

    def having(self, outcome: Outcome) -> list[ClientFate]:
        """Return the clients with this outcome."""
        return [fate for fate in self.fates if fate.outcome is outcome]

    @property
    def outage(self) -> Interval | None:
        """The application's longest outage, or None if it had none. It has no end if it is silent."""
        return longest_of(writes.outage for writes in self._decisive)

    @property
    def _decisive(self) -> list[ApplicationWrites]:
        """The writes that were measured, unless the user has accepted their end."""
        is_accepted = any(silence.accepted for silence in self.silences)
        return [w for w in self.writes if w.objects and not (w.is_silent and is_accepted)]

    def measurements(self, drill: DrillFacts) -> Iterator[Measurement]:
        """Yield the application's longest outage, which counts against `max_outage`."""
        del drill
        for writes in self._decisive:
            if (counted := longest_of(gap.counted for gap in writes.gaps)) is None:
                continue
            if any(silence.unread or not silence.attempts for silence in self.silences):
                counted = Interval(0.0, counted.hi)  # it can have ended
            yield Measurement(
                "outage",
                CHECK if writes.is_silent else "progress",  # which then reports the cause
                counted,
                Evidence(len(writes.objects), "object"),
                APPLICATION,
                self.halted,
                hint=_HINT,
                total=writes.outage,
                tracked=not self.halted,
            )

    @property
    def contribution(self) -> Contribution:
        """The outage with which the line `outage` begins."""
        pauses = [longest_usual_pause(each.pace) for w in self._decisive for each in w.objects]
        if not pauses:
            return Contribution()
        bounds = self.outage or Interval(0.0, max(pauses))
        return Contribution(
            application_outage=PathOutage(bounds, APPLICATION.label, bool(self.outage))
        )

    @property
    def claims(self) -> list[UnknownClaim]:
        """What could not be seen. The verdict's line `clients` reports it already."""
        reasons = [
            "`raft_clients` is false" if found.disabled else found.unknown_text
            for found in self.found
        ]
        claims = [UnknownClaim(_SUBJECT, reason, minor=True) for reason in reasons if reason]
        claims += (UnknownClaim(_WRITES, w.unknown, minor=True) for w in self.writes if w.unknown)
        subject = "rejected requests of the application's clients"
        if self.fates and not all(found.detects_rejections for found in self.found):
            claims.append(UnknownClaim(subject, "the product does not report them", minor=True))
        return claims + [UnknownClaim(subject, f"{node}: {why}") for node, why in self.unread[:1]]

    @property
    def halted(self) -> str:
        """The client that stays rejected, or the application's silence. Both rule out further faults."""
        lockouts = (lockout for lockout in self.lockouts if not lockout.is_accepted)
        reasons = [f"{each.rejection.node} rejects {each.subject}" for each in lockouts]
        reasons += (
            f"{_WRITES} cannot be read" if silence.unread else "the application no longer writes"
            for silence in self.silences
            if not silence.accepted
        )
        return next(iter(reasons), "")


def _silence(drill: DrillFacts, result: ApplicationClients, writes: ApplicationWrites) -> Silence:
    """Look for evidence that the silent application still tries to write."""
    end = max(awaited.t for awaited in drill.of(WritesAwaited))
    rejections = [*(each.rejection for each in result.lockouts if not each.is_accepted)]
    attempts = [
        f"{rejection.node} rejects it: {rejection.text}"
        for rejection in (*rejections, *result.unattributed)
        if rejection.readings >= _KEEPS_TRYING and rejection.last > end - QUIET
    ]
    attempts += (
        f"{client.label} keeps reconnecting{f' to {client.proxy}' * bool(client.proxy)}"
        for followed in drill.of(ClientsFollowed)
        for client in (fate.client for fate in result.fates)
        if keeps_connecting(client, followed) and not client.accepted
    )
    failed = [f.client for f in result.fates if f.outcome in {Outcome.REJECTED, Outcome.NOT_SEEN}]
    is_excused = failed and not attempts and all(client.accepted for client in failed)
    accepted = failed[0].accepted if is_excused else ""
    return Silence(writes.waited, next(iter(attempts), ""), writes.unread, accepted)


def _attributed(
    found: ClientsFound, checked: RejectionsChecked
) -> tuple[tuple[Lockout, ...], tuple[Rejection, ...]]:
    """Return the lockouts, and the other repeated rejections that began with the fault."""
    lockouts, others = [], []
    for rejection in checked.rejections:
        lockout = Lockout(
            rejection, tuple(blamed_clients(rejection, found, checked)), checked, found.leader
        )
        is_lasting = rejection.last >= checked.since + checked.timeout
        is_lasting &= rejection.readings >= _KEEPS_TRYING
        if lockout.clients and (is_lasting or lockout.is_accepted):
            lockouts.append(lockout)
        elif rejection.readings > 1:
            is_demoted = rejection.node == found.leader != checked.leader
            is_demoted &= not is_everywhere(rejection, checked)
            if lockout.clients or (rejection.is_new if rejection.kind == ACCESS else is_demoted):
                others.append(rejection)
    return tuple(lockouts), tuple(others)
