"""Subtracting raftfleet's writes from a shared counter neither invents nor hides the application's."""

import random
from bisect import bisect_right
from itertools import pairwise

import pytest

from raftfleet.domain.values import Interval
from raftfleet.features.clients.domain.writes import Counts, OwnWrite, own_writes
from raftfleet.features.clients.events import WriteCounters, WritesCounted
from raftfleet.journal.events import SharedKeyUsed

SECONDS = 30


def simulated(seed: int, application: list[float]) -> Counts:
    """Read one counter four times a second, beside 30 own writes a second, of which some time out."""
    rng, own, applied = random.Random(seed), [], [*application]
    for slot in range(30 * SECONDS):
        sent, took, is_lost = slot / 30, rng.uniform(0.002, 0.03), rng.random() < 0.01
        node = rng.choice(["n1", "n2"])
        own.append(OwnWrite(sent, sent + took, not is_lost, node))
        if node == "n1" and not (is_lost and rng.random() < 0.5):
            applied.append(sent + took * rng.random())
    applied.sort()
    times = [Interval(t / 4, t / 4 + rng.uniform(0.001, 0.02)) for t in range(4 * SECONDS)]
    values = [(t, bisect_right(applied, rng.uniform(t.lo, t.hi))) for t in times]
    readings = [
        WritesCounted(node="n1", before=before, after=after, counts={"set": later - earlier})
        for (before, earlier), (after, later) in pairwise(values)
    ]
    return Counts(WriteCounters(own={"set": (1, 1)}), readings, own)


@pytest.mark.parametrize("seed", range(5))
def test_each_period_holds_a_write_and_the_gap_is_narrow(seed: int) -> None:
    application = [t / 5 + 0.01 for t in range(5 * SECONDS) if not 50 <= t < 100]
    written = simulated(seed, application).written("set")
    assert all(any(period.lo <= t <= period.hi for t in application) for period in written)
    assert 10.2 <= max(later.hi - earlier.lo for earlier, later in pairwise(written)) < 13


def test_own_writes_alone_are_no_application() -> None:
    assert simulated(0, []).written("set") == []


@pytest.mark.parametrize(("outcome", "most"), [("ok", 0), ("unknown", 1)])
def test_a_successful_swap_of_the_shared_key_is_not_the_applications(outcome, most) -> None:
    swap = SharedKeyUsed(t=1.2, sent=1.1, via="n1", key="k", kind="swap", outcome=outcome)
    reading = WritesCounted(
        node="n1", before=Interval(1.0, 1.0), after=Interval(1.3, 1.3), counts={"": 1}
    )
    counts = Counts(WriteCounters(own={"": (1, 1)}), [reading], [*own_writes(swap)])
    assert [*counts.merged("", [reading], 0)] == [(0, 0, most)]
