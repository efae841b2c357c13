"""Counts the application's writes that a former leader accepted, and discarded when it rejoined."""

from collections.abc import Iterator
from typing import Self

from msgspec.structs import replace

from raftfleet.domain.claims import Evidence
from raftfleet.domain.values import Interval
from raftfleet.features.clients.domain.writes import Counts, OwnWrite, own_writes
from raftfleet.features.clients.events import WriteCounters, WritesCounted
from raftfleet.features.endpoints.events import EndpointReadBack, EndpointWrite
from raftfleet.judge.analysis.contribution import Contribution, DataLoss, LossKind
from raftfleet.judge.analysis.feature_results import FeatureResult
from raftfleet.judge.analysis.loss_origins import LossOrigin, loss_origins
from raftfleet.judge.analysis.measurements import APPLICATION, Measurement, loss_measurements
from raftfleet.judge.analysis.spans import longest_of
from raftfleet.util.record import Record
lazy from raftfleet.judge.analysis.drill import DrillFacts
lazy from raftfleet.judge.analysis.stale_leaders import StaleLeader

__all__ = ["DiscardedWrites"]


class Discarded(Record, frozen=True):
    """The application's loss in one failover. ``count`` is an estimate, and ``seconds`` its period."""

    count: int
    seconds: Interval
    origins: tuple[LossOrigin, ...]


class DiscardedWrites(FeatureResult, frozen=True):
    """The application's loss in each failover, if the product's configuration allows such a loss."""

    failovers: tuple[Discarded, ...] = ()

    @classmethod
    def of(cls, drill: DrillFacts) -> Self:
        """Derive the result from the write counters of the drill's former leaders."""
        leaders = drill.stale_leaders if drill.allowed_losses.takeovers else ()
        losses = (_discarded(drill, c, each) for c in drill.of(WriteCounters) for each in leaders)
        return cls(tuple(filter(None, losses)))

    @property
    def count(self) -> int:
        """The estimated number of lost writes."""
        return sum(loss.count for loss in self.failovers)

    @property
    def contribution(self) -> Contribution:
        """The loss, if there was one. Counters cannot show that there was none."""
        text = f"about {self.count} acknowledged writes"
        loss = DataLoss(LossKind.ALLOWED, text, self.count, APPLICATION.label)
        return Contribution((loss,) if self.count else ())

    def measurements(self, drill: DrillFacts) -> tuple[Measurement, ...]:
        """Return the loss, which counts against `max_data_loss`."""
        del drill
        if not (seconds := longest_of(loss.seconds for loss in self.failovers)):
            return ()
        evidence = Evidence(self.count, "write")
        return loss_measurements("user-data-survives", seconds, self.count, evidence, APPLICATION)


def _discarded(drill: DrillFacts, counters: WriteCounters, stale: StaleLeader) -> Discarded | None:
    node = stale.takeover.old
    readings = [
        replace(reading, is_deposed=False)
        for reading in drill.of(WritesCounted)
        if reading.node == node
        and stale.since <= reading.before.lo < reading.after.hi <= stale.until
    ]
    counts = Counts(counters, readings, [*_test_writes(drill, node)])
    names = {name for reading in readings for name in reading.counts}
    if not (written := sorted(period for name in names for period in counts.written(name))):
        return None
    first, last = written[0], written[-1]
    return Discarded(
        sum(period.writes for period in written),
        Interval(max(0.0, last.lo - first.hi), last.hi - first.lo),
        loss_origins(drill.allowed_losses, ((p.hi, node, p.writes) for p in written)),
    )


def _test_writes(drill: DrillFacts, stale: str) -> Iterator[OwnWrite]:
    """Yield raftfleet's own writes. An endpoint's write that has survived was not on a stale leader."""
    for event in drill.events:
        yield from own_writes(event)
    missing = {e.endpoint: {*e.missing} for e in drill.of(EndpointReadBack) if not e.reason}
    for write in drill.of(EndpointWrite):
        if write.outcome == "ok" and write.endpoint in missing:
            if write.key in missing[write.endpoint]:
                yield OwnWrite(write.sent, write.t, is_acknowledged=True, node=stale)
        elif write.outcome != "refused":
            yield OwnWrite(write.sent, write.t, is_acknowledged=False)
