"""Add the lost writes of the load generator to those of the individually recorded writes.

The same rules apply to both. A loss is allowed only if every node is missing the write, and the
system's configuration allows a failover or power failure to lose it.
"""

from bisect import bisect_left
from collections.abc import Sequence

from msgspec.structs import replace

from raftfleet.journal.events import ClusterGeneration
from raftfleet.journal.load_events import LoadRead, LoadSampled, loss_group

from .failover_losses import FailoverLoss
from .loss_origins import loss_origins, merged
from .lost_writes import StoreDefect, StoresChecked
lazy from .allowed_losses import AllowedLosses
lazy from .replica_reads import ReadRound
lazy from .takeovers import Takeover
lazy from .window import Window

__all__ = ["with_lost_load"]

type _Group = tuple[float, float, int]


def with_lost_load(
    checked: StoresChecked, window: Window, rounds: Sequence[ReadRound], losses: AllowedLosses
) -> StoresChecked:
    """Update ``checked`` with the results of reading the load generator's keys back, and return it."""
    samples = window.of(LoadSampled)
    explained: dict[int, tuple[Takeover, _Group]] = {}
    unexplained: dict[str, StoreDefect] = {}
    corrupt: dict[str, StoreDefect] = {}
    errors: dict[str, str] = {}
    for read_round in rounds:
        reads = [
            _comparable(window, read_round, read)
            for read in window.of(LoadRead)
            if read.round == read_round.number
        ]
        kept = [
            replace(r, lost=tuple(g for g in r.lost if not losses.can_be_evicted(g[0])))
            for r in reads
        ]
        checked.evicted = checked.evicted or kept != reads
        reads = kept
        errors |= {read.node: read.error for read in reads}
        allowed = {
            number: (cause, group)
            for number, group in _lost_everywhere(reads).items()
            if (cause := _cause(losses, samples, group))
        }
        explained |= allowed
        for read in reads:
            count = sum(
                max(0, lost - allowed[loss_group(t)][1][2]) if loss_group(t) in allowed else lost
                for t, _, lost in read.lost
            )
            data = f"the local data of {read.node}"
            if count > (unexplained[read.node].lost if read.node in unexplained else 0):
                writes = "write" if count == 1 else "writes"
                text = f"{data} is missing {count} acknowledged {writes} of the load generator"
                text += f", for example to {', '.join(read.examples)}"
                unexplained[read.node] = StoreDefect(read.node, "load", text, read.t, count)
            if read.corrupt:
                text = f"{data} holds values that no client wrote: {', '.join(read.corrupt)}"
                corrupt.setdefault(read.node, StoreDefect(read.node, "values", text, read.t, 0))
    checked.defects += [*unexplained.values(), *corrupt.values()]
    for name, defect in unexplained.items():
        checked.lost[name] = checked.lost.get(name, 0) + defect.lost
    for name, error in errors.items():
        if error:
            checked.not_read.setdefault(
                name, f"the load generator's keys were not verified: {error}"
            )
    for takeover in (*losses.power_cuts, *losses.takeovers):
        if groups := [group for cause, group in explained.values() if cause is takeover]:
            _add_loss(checked, losses, takeover, groups)
    return checked


def _comparable(window: Window, read_round: ReadRound, read: LoadRead) -> LoadRead:
    """Return a copy of ``read`` that lists only the missing writes that are really lost.

    ``read`` is the result of reading the load generator's keys back from one node. A missing write
    is not lost if the whole cluster was wiped since, or if the node was still catching up.
    """
    wipes = [event.t for event in window.of(ClusterGeneration) if event.t < read.t]
    lost = tuple(group for group in read.lost if group[0] > max(wipes, default=0.0))
    if lost and read.node in read_round.catching_up:
        return replace(read, lost=(), error=read_round.catching_up[read.node])
    return replace(read, lost=lost)


def _lost_everywhere(reads: Sequence[LoadRead]) -> dict[int, _Group]:
    """Return the acknowledged writes that are missing from every node, given one read per node.

    The writes are counted in 0.1 s buckets by their time of acknowledgement, and the keys are the
    buckets' numbers. Reads that ended early are ignored, unless all of them did.
    """
    complete = [read for read in reads if not read.error] or reads
    by_node = [{loss_group(group[0]): group for group in read.lost} for read in complete]
    return {
        number: min((groups[number] for groups in by_node), key=lambda group: group[2])
        for number in (by_node[0] if by_node else ())
        if all(number in groups for groups in by_node)
    }


def _cause(losses: AllowedLosses, samples: Sequence[LoadSampled], group: _Group) -> Takeover | None:
    """Return the failover or power failure that excuses some lost writes, or None.

    ``group`` describes the writes as (first acknowledgement, last acknowledgement, count).
    ``samples`` give the load generator's latency, by which those times can be late.
    """

    def at(t: float) -> Takeover | None:
        # The load generator may have received the acknowledgement long after the node sent it.
        index = bisect_left(samples, t, key=lambda sample: sample.t)
        earliest = t - max((s.slowest for s in samples[index : index + 2]), default=0.0)
        failures = [change.lost.lo for change in (*losses.power_cuts, *losses.takeovers)]
        times = [t, earliest, *(failed for failed in failures if earliest < failed < t)]
        return next(filter(None, map(losses.lost_at, times)), None)

    return at(group[0]) if at(group[1]) else None


def _add_loss(
    checked: StoresChecked, losses: AllowedLosses, takeover: Takeover, groups: Sequence[_Group]
) -> None:
    """Merge lost writes of the load generator into the loss of one failover or power failure."""
    none = FailoverLoss(takeover, 0, 0.0, allowed=True)
    known = next((loss for loss in checked.failovers if loss.takeover is takeover), none)
    first, last = min(group[0] for group in groups), max(group[1] for group in groups)
    count = sum(group[2] for group in groups)
    oldest = max(known.oldest, takeover.lost.lo - first)
    span = max(known.span, max(takeover.lost.lo, last) - first)
    allowed = not takeover.new or oldest <= losses.limit
    acknowledgements = ((group[0], "", group[2]) for group in groups if takeover.new)
    origins = merged([*known.origins, *loss_origins(losses, acknowledgements)])
    total = FailoverLoss(
        takeover, known.count + count, oldest, allowed, span, origins, known.writes
    )
    checked.failovers = [loss for loss in checked.failovers if loss is not known] + [total]
    if not allowed:
        count += known.count if known.allowed else 0
        checked.lost = {name: lost + count for name, lost in checked.lost.items()}
