"""A real partition of a Redis master with `min-replicas-to-write 0`, which has kept its clients."""

from functools import cache

import pytest
from msgspec.structs import replace

from raftfleet.features.clients.events import ClientsFound, WritesCounted
from raftfleet.features.clients.result import ApplicationClients
from raftfleet.features.endpoints.events import EndpointReadBack
from raftfleet.features.state.analysis import DiscardedWrites
from raftfleet.journal.events import ClusterDescribed, DrillStarted
from raftfleet.judge.report.verdict_lines import format_verdict
from raftfleet.judge.verdict import Severity, Verdict, judge
from raftfleet.testing.journal import with_changes
from tests.stored_runs.results import load
from tests.stored_runs.test_journals import JOURNALS

LOST = 455
"""The application's loss, according to its own log."""


@cache
def recorded():
    return load(JOURNALS["redis-application-on-deposed-master-fail"])


def judged(kind=(), change=None):
    journal = with_changes(recorded(), lambda e: change(e) if isinstance(e, kind) else e)
    (drill,) = judge(journal).drills
    return drill


def violated(drill) -> set[str]:
    return {finding.check for finding in drill.of(Severity.VIOLATION)}


def test_each_client_fails_the_drill_and_names_the_setting() -> None:
    drill = judged()
    assert violated(drill) == {"user-data-survives", "endpoints"}
    assert all("min-replicas-to-write 1" in f.hint for f in drill.of(Severity.VIOLATION))
    assert drill.features[DiscardedWrites].count == pytest.approx(LOST, rel=0.03)


def test_a_lost_write_ends_no_outage() -> None:
    drill = judged()
    outages = {m.owner.name: m.value for m in drill.measurements if m.key == "outage"}
    (loss,) = drill.features[DiscardedWrites].failovers
    assert min(outages["application"].lo, outages["client"].lo) > loss.seconds.lo - 1 > 20
    assert outages["nodes"].lo > 4
    assert "progress" not in {finding.check for finding in drill.of(Severity.WARNING)}


@pytest.mark.parametrize(("seconds", "verdict"), [(600, Verdict.PASS), (10, Verdict.FAIL)])
def test_max_data_loss_replaces_the_default(seconds: float, verdict: Verdict) -> None:
    limit = {"budget": {"data_loss": seconds}, "stated": {"data_loss": "the option"}}
    drill = judged(DrillStarted, lambda event: replace(event, **limit))
    assert drill.verdict is verdict
    assert ("user-data-survives" in violated(drill)) == (verdict is Verdict.FAIL)


def test_a_bound_of_the_product_replaces_the_default() -> None:
    drill = judged(
        ClusterDescribed, lambda e: replace(e, may_lose=replace(e.may_lose, seconds=600))
    )
    assert "writes lost as configured" in format_verdict(drill.summary)


def test_the_writes_of_an_accepted_client_only_warn() -> None:
    def accept(found: ClientsFound) -> ClientsFound:
        return replace(found, clients=tuple(replace(c, accepted="OPS-1") for c in found.clients))

    assert violated(judged(ClientsFound, accept)) == {"endpoints"}


def test_an_accepted_client_does_not_excuse_the_writes_of_other_clients() -> None:
    def add_accepted(found: ClientsFound) -> ClientsFound:
        cron = replace(found.clients[0], name="cron", accepted="OPS-1")
        return replace(found, clients=(*found.clients, cron))

    def change(event):
        return (
            add_accepted(event) if isinstance(event, ClientsFound) else replace(event, missing=())
        )

    drill = judged((ClientsFound, EndpointReadBack), change)
    assert drill.verdict is Verdict.INCONCLUSIVE
    assert any("only the accepted cron" in gap.message for gap in drill.of(Severity.GAP))


def without_application(event: WritesCounted) -> WritesCounted:
    return replace(event, counts={name: n for name, n in event.counts.items() if name != "incr"})


def test_test_writes_are_not_the_applications() -> None:
    assert not judged(WritesCounted, without_application).features[DiscardedWrites].count


def test_direct_writes_to_the_deposed_master_only_warn() -> None:
    def only_direct(event):
        is_read_back = isinstance(event, EndpointReadBack)
        return replace(event, missing=()) if is_read_back else replace(event, counts={})

    drill = judged((WritesCounted, EndpointReadBack), only_direct)
    assert format_verdict(drill.summary) == "PASS"
    assert "writes-survive" in {finding.check for finding in drill.of(Severity.WARNING)}


def test_a_crash_passes_if_the_clients_ask_the_sentinels() -> None:
    (drill,) = judge(load(JOURNALS["redis-application-crash-pass"])).drills
    assert drill.stores.lost_as_configured
    assert format_verdict(drill.summary) == "PASS"
    # The application and the standard client each write five times a second.
    (writes,) = drill.features[ApplicationClients].writes
    assert max(rate for _, rate in writes.rates) < 8
