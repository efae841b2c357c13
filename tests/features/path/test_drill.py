"""A drill follows the virtual address, gives it time to move, and names it as the cause."""

import threading
from types import SimpleNamespace
from typing import Any

import pytest
from msgspec.structs import replace

from raftfleet.cluster.related.client_path import ClientPath, PathHop
from raftfleet.domain.client_path import LeadsTo
from raftfleet.domain.values import Interval
from raftfleet.features.clients.events import (
    ClientsFound,
    WriteCounters,
    WritesAwaited,
    WritesCounted,
)
from raftfleet.features.path.events import AddressesHeld, PathAwaited, PathFound
from raftfleet.features.path.report import PathReport
from raftfleet.features.path.run import DrillPath
from raftfleet.journal.events import DrillStarted
from raftfleet.judge.report.verdict_lines import result_rows
from raftfleet.judge.verdict import Severity, judge
from raftfleet.testing.journal import Story, with_changes
lazy from raftfleet.journal import Journal

VIP, PROXY = "192.0.2.200", "HAProxy on n1"


class Drill:
    """The address begins on n1. ``writes`` is None if no application runs."""

    def __init__(
        self, leads_to: LeadsTo = LeadsTo.PROXY, *, writes: bool | None = True, leader: str = "n1"
    ) -> None:
        self.story, self.writes = Story().running().drill("terms-monotonic"), writes
        self.story.record(ClientsFound(leader=leader))
        self.let(5).story.record(WriteCounters())
        hosts = {node: (node,) for node in self.story.nodes}
        self.found = PathFound(addresses={VIP: leads_to}, hosts=hosts)
        self.story.record(self.found)
        for host in hosts:
            self.has(host, host == "n1")

    def has(self, host: str, has_address: bool | None) -> Drill:
        addresses = None if has_address is None else (VIP,) * has_address
        self.story.record(AddressesHeld(host=host, since=self.story.now - 0.4, addresses=addresses))
        return self

    def let(self, seconds: float, *, writes: bool = True) -> Drill:
        for _ in range(int(seconds * 2)):
            before, now = self.story.now, self.story.let(0.5).now
            self.story.record(
                WritesCounted(
                    node="n2",
                    before=Interval(before, before),
                    after=Interval(now, now),
                    counts={"orders": 5} if writes and self.writes else {},
                )
            )
        return self

    def fault(self, kind: str) -> Drill:
        self.story.fault(kind, "n1")
        self.kind = kind
        return self

    def end(self, *, writes: bool = False, **fields: Any) -> Journal:
        """Wait for a minute, undo the fault, and let the application recover."""
        if self.kind == "lose-proxy":
            fields = {"without": PROXY, "is_proxy": True, "addresses": (VIP,), **fields}
        self.let(60, writes=writes).story.record(PathAwaited(**{"without": "n1", **fields}))
        since = self.story.undo(self.kind, "n1").now
        self.let(10).story.record(WritesAwaited(since=since))
        return self.story.end().journal()


def findings(journal: Journal) -> list[tuple[Severity, str]]:
    reported = judge(journal).drills[0].findings
    return [(f.severity, f.message) for f in reported if f.check == "path-fails-over"]


def row(journal: Journal, label: str) -> str:
    return "".join(r.text for r in result_rows(judge(journal).summary) if r.about == label)


def violation(problem: str) -> list[tuple[Severity, str]]:
    text = f"the virtual address {VIP} {problem}, so the application could not write"
    return [(Severity.VIOLATION, text)]


def moved() -> Journal:
    drill = Drill().fault("lose-proxy").let(6, writes=False)
    return drill.has("n1", False).has("n2", True).end(writes=True)


def test_a_move_is_shown_with_its_time_and_the_outage() -> None:
    journal = moved()
    assert findings(journal) == []
    assert row(journal, "address").startswith(f"{VIP} was on n1, then on n2 5.")
    assert row(journal, "proxies") == f"outage of 6.0-7.0 s without {PROXY}"
    (lane,) = PathReport().lanes(judge(journal), journal)
    assert (lane.name, [mark.label for mark in lane.marks]) == (VIP, ["n1", "n2"])


@pytest.mark.parametrize(
    ("fault", "changes", "problem"),
    [
        ("blackhole", {}, "stayed on the lost host n1"),
        ("lose-proxy", {}, f"stayed on n1, although {PROXY} was down"),
        ("partition", {"n1": False}, "was on no host"),
        ("partition", {"n3": True}, "was on n1 and n3 at the same time"),
    ],
)
def test_the_address_is_the_cause_only_if_the_application_does_not_write(
    fault: str, changes: dict[str, bool], problem: str
) -> None:
    for writes in (False, True):
        drill = Drill().fault(fault)
        for change in changes.items():
            drill.has(*change)
        assert findings(drill.end(writes=writes)) == ([] if writes else violation(problem))


@pytest.mark.parametrize(
    ("host", "has_address", "advice"),
    [("n3", True, "make a host release the address"), ("n1", False, "check that the tool")],
)
def test_the_advice_depends_on_how_many_hosts_have_the_address(host, has_address, advice) -> None:
    reported = judge(Drill().fault("partition").has(host, has_address).end()).drills[0].findings
    (finding,) = (each for each in reported if each.check == "path-fails-over")
    assert finding.hint.startswith(advice)


def test_the_address_precedes_the_limit_that_it_made_the_application_exceed() -> None:
    def limited(event: Any) -> Any:
        limit = {"budget": {"outage": 5.0}, "stated": {"outage": "the inventory"}}
        return replace(event, **limit) if isinstance(event, DrillStarted) else event

    reported = judge(with_changes(Drill().fault("blackhole").end(), limited)).drills[0].findings
    checks = [finding.check for finding in reported if finding.severity is Severity.VIOLATION]
    assert checks == ["path-fails-over", "progress"]


def test_the_time_without_a_holder_is_shown() -> None:
    journal = Drill().fault("partition").has("n1", False).let(9).has("n2", True).end(writes=True)
    assert "was on n1, then on no host, then on n2 " in row(journal, "address")


def test_a_silent_host_that_keeps_its_copy_of_the_address_is_not_blamed() -> None:
    journal = Drill().fault("blackhole").has("n2", True).end()
    assert findings(journal) == []
    assert "also" not in row(journal, "address")


@pytest.mark.parametrize("fault", ["blackhole", "partition"])
def test_only_a_working_host_shares_the_address_if_the_fault_ends_soon(fault: str) -> None:
    drill = Drill().fault(fault).let(2).has("n2", True).let(1)
    drill.story.undo(fault, "n1")
    journal = drill.let(3).has("n2", False).let(5).story.end().journal()
    assert ("then also on n2" in row(journal, "address")) == (fault == "partition")


def test_an_address_can_be_on_a_host_that_was_not_read() -> None:
    assert findings(Drill().fault("partition").has("n1", False).has("n3", None).end()) == []


@pytest.mark.parametrize("leads_to", [LeadsTo.NODE, LeadsTo.PROXY])
def test_only_an_address_without_a_proxy_has_to_follow_the_leader(leads_to: LeadsTo) -> None:
    expected = violation("stayed on n1, although only n2 accepted writes")
    journal = Drill(leads_to).fault("partition").end(serving=("n2",))
    assert findings(journal) == expected * (leads_to is LeadsTo.NODE)
    for_reads = Drill(leads_to, leader="n3").fault("partition").end(serving=("n2",))
    assert findings(for_reads) == []


def test_an_unused_address_is_virtual_only_if_it_moves() -> None:
    journal = Drill(LeadsTo.UNKNOWN).fault("blackhole").end()
    assert (findings(journal), row(journal, "address")) == ([], "")
    drill = Drill(LeadsTo.UNKNOWN).fault("partition").has("n2", True)
    assert findings(drill.end()) == violation("was on n1 and n2 at the same time")


def test_a_standby_that_does_not_work_fails_although_the_address_moves() -> None:
    ((severity, text),) = findings(
        Drill().fault("lose-proxy").has("n1", False).has("n2", True).end()
    )
    assert severity is Severity.VIOLATION
    assert text.startswith(f"the application did not write while {PROXY} was down")


@pytest.mark.parametrize(
    ("leads_to", "writes", "severity"),
    [
        (LeadsTo.PROXY, None, Severity.VIOLATION),
        (LeadsTo.PROXY, True, Severity.WARNING),
        (LeadsTo.OTHER, None, Severity.WARNING),
    ],
)
def test_an_address_that_was_awaited_in_vain(leads_to, writes, severity) -> None:
    journal = Drill(leads_to, writes=writes).fault("blackhole").end(writes=True, timed_out=(VIP,))
    text = f"the virtual address {VIP} stayed on the lost host n1"
    assert findings(journal) == [(severity, text)]


@pytest.mark.parametrize(("moves_after", "waited"), [(8, 8), (999, 60)])
def test_a_proxy_stays_down_until_its_address_has_moved(moves_after: int, waited: int) -> None:
    drill = Drill(writes=None).fault("lose-proxy")
    story, began = drill.story, drill.story.now

    def wait(_: object, seconds: float) -> None:
        if story.let(max(seconds, 0.1)).now >= began + moves_after:
            participant._held["n1"] = AddressesHeld(host="n1", since=0, addresses=())
            participant._held["n2"] = AddressesHeld(host="n2", since=0, addresses=(VIP,))

    path = ClientPath(hops=(PathHop("HAProxy", "n1", addresses=(VIP,)),))
    control: Any = SimpleNamespace(
        recorder=story.recorder,
        path=SimpleNamespace(get=lambda: path),
        system=SimpleNamespace(rejection_kinds=()),
        waits=SimpleNamespace(raise_if_interrupted=lambda: None),
        cluster=SimpleNamespace(
            clock=SimpleNamespace(monotonic=story.clock.monotonic, wait=wait),
            settings=SimpleNamespace(wait_timeout=60.0),
        ),
    )
    participant = DrillPath(control, threading.Event())
    participant._found, participant._awaited = drill.found, [VIP]
    participant._held["n1"] = AddressesHeld(host="n1", since=0, addresses=(VIP,))
    assert bool(participant.await_proxy_failover(PROXY)) == (moves_after > waited)
    assert story.now - began == pytest.approx(waited, abs=0.5)
