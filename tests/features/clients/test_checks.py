"""`clients-recover` reports what became of each client, and fails only for a proven lockout."""

from typing import Any

import pytest

from raftfleet.commands.serve.suspension import reason_to_suspend
from raftfleet.features.clients.events import (
    Client,
    ClientsFollowed,
    ClientsFound,
    Rejection,
    RejectionsChecked,
    Span,
)
from raftfleet.features.clients.report import ClientsReport
from raftfleet.features.clients.result import CHECK, ApplicationClients
from raftfleet.judge.metrics import run_metrics
from raftfleet.judge.report.verdict_lines import result_rows
from raftfleet.judge.verdict import Severity, Verdict, judge
from raftfleet.testing.journal import Story
lazy from raftfleet.journal import Journal

APP, OTHER = "192.0.2.1", "192.0.2.2"
ALL = ("n1", "n2", "n3")
FOLLOWS = {"n1": [(-3, 0)], "n2": [(6, 80)]}
STAYS = {"n1": [(-3, 0), (16, 80)]}


def client(address: str = APP, nodes: tuple[str, ...] = ("n1",), **fields: Any) -> Client:
    return Client(address, nodes, **{"pause": 0.25, **fields})


def drill(
    spans: dict[str, list[tuple[float, float]]],
    *clients: Client,
    rejections: tuple[dict[str, Any], ...] = (),
    checked: dict[str, Any] | None = None,
    missed: bool = False,
    **found: Any,
) -> Journal:
    """Kill the leader n1 at 0 s, elect n2 at 4 s, restart n1 at 15 s, and count from 20 s to 80 s."""
    story = Story().running().drill("terms-monotonic")
    clients = clients or (client(),)
    story.record(
        ClientsFound(clients=clients, **{"leader": "n1", "detects_rejections": True, **found})
    )
    zero = story.now
    story.stop("n1", "KILL", took=0.01, status=None, lines=()).let(4).elect("n2", term=2)
    story.let(11).start("n1").elect("n2", term=2).let(65)
    lasting = {"node": "n1", "kind": "read_only", "text": "READONLY", "count": 300, "readings": 60}
    story.record(
        RejectionsChecked(
            since=zero + 20,
            timeout=60,
            leader="n2",
            move_back="run `move`",
            rejections=tuple(
                Rejection(**{**lasting, **entry, "last": zero + entry.get("last", 80.1)})
                for entry in rejections
            ),
            **{"requests": {APP: {"n1": 300}}, **(checked or {})},
        )
    )
    periods = {
        node: tuple(Span(zero + lo - 0.25, zero + lo, zero + hi) for lo, hi in periods)
        for node, periods in spans.items()
    }
    story.record(
        ClientsFollowed(
            t=zero + 80.2,
            spans={each.address: periods for each in clients},
            missed={APP: ("n1",)} if missed else {},
        )
    )
    return story.end().journal()


def row(journal: Journal) -> str:
    rows = result_rows(judge(journal).summary)
    return next(row.text for row in rows if row.about == "clients")


def findings(journal: Journal) -> list[Severity]:
    return [f.severity for f in judge(journal).drills[0].findings if f.check == CHECK]


@pytest.mark.parametrize(
    ("spans", "fields", "text"),
    [
        (FOLLOWS, {}, "connected"),
        ({"n1": [(-3, 0)], "n2": [(6, 30)]}, {}, "connected"),  # it ends long after the fault
        ({"n1": [(-3, 0)]}, {}, "not seen again"),
        ({"n1": [(-3, 0)]}, {"pause": None}, "idle"),
        (FOLLOWS, {"shared": True}, "not followed"),
    ],
)
def test_the_outcome_of_a_client(spans: Any, fields: Any, text: str) -> None:
    journal = drill(spans, client(**fields))
    assert row(journal) == f"{APP} {text}"
    assert (judge(journal).verdict, findings(journal)) == (Verdict.PASS, [])


def test_a_client_that_stays_rejected_fails_the_drill_and_suspends_serve() -> None:
    journal = drill(STAYS, client(name="billing"), rejections=({},))
    judgement = judge(journal)
    (violation,) = judgement.drills[0].of(Severity.VIOLATION)
    assert violation.message == (
        "the client billing worked before the fault, but n1 still rejected it 60 s after the "
        "cluster had recovered: READONLY"
    )
    assert violation.hint.startswith("to make n1 the leader again, run `move`.")
    assert row(journal) == "billing still rejected by n1"
    assert reason_to_suspend(judgement, journal, lambda: None) == "n1 rejects the client billing"
    assert "raftfleet_application_outage_max_seconds" not in run_metrics(judgement, journal).values


def test_an_accepted_client_is_only_noted() -> None:
    journal = drill(STAYS, client(accepted="OPS-1"), rejections=({"last": 22},))
    assert findings(journal) == [Severity.NOTE]
    assert row(journal).endswith("still rejected by n1 (accepted)")
    assert not reason_to_suspend(judge(journal), journal, lambda: None)


@pytest.mark.parametrize(
    ("rejections", "requests"),
    [
        pytest.param(({"last": 70},), {"n1": 250}, id="it recovers in time"),
        pytest.param(({"readings": 2},), {"n1": 2}, id="it does not keep trying"),
        pytest.param(({},), {"n1": 300, "n2": 300}, id="it tries one node after another"),
        pytest.param(({}, {"node": "n3"}), {"n1": 300}, id="a health check writes to all nodes"),
        pytest.param(({"node": "n3"},), {"n3": 300}, id="that follower rejected it before"),
    ],
)
def test_a_rejection_that_proves_no_lockout_does_not_fail(rejections: Any, requests: Any) -> None:
    journal = drill(
        STAYS,
        client(nodes=("n1", "n3")),
        rejections=rejections,
        checked={"requests": {APP: requests}},
    )
    assert judge(journal).verdict is Verdict.PASS


def test_a_rejection_is_not_blamed_on_an_agent_or_on_a_reader() -> None:
    agent = client("192.0.2.3", ALL)
    requests = {APP: {"n1": 300}, OTHER: {"n1": 900}, agent.address: dict.fromkeys(ALL, 60)}

    def message(**checked: Any) -> str:
        clients = (client(), client(OTHER), agent)
        journal = drill(
            STAYS, *clients, rejections=({},), checked={"requests": requests, **checked}
        )
        return judge(journal).features[ApplicationClients].halted

    assert message() == f"n1 rejects one of the clients {APP}, {OTHER}"
    reader = {"n1": (OTHER,)}
    assert message(suspects={"n1": (APP,)}, harmless=reader) == f"n1 rejects the client {APP}"
    assert message(harmless=reader) == f"n1 rejects the client {APP}"  # its connections are short
    assert message(harmless={"n1": (APP, OTHER)}) == message()  # its writes are rare
    assert not message(suspects={"n1": ("192.0.2.99",)}, harmless={"n1": (APP, OTHER)})


def test_a_reader_is_not_blamed_for_a_health_check_of_two_nodes() -> None:
    requests = {APP: {"n1": 900}, OTHER: {"n1": 300, "n2": 300}}
    checked = {"requests": requests, "followers": ("n1",)}
    clients = (client(), client(OTHER, ("n1", "n2")))
    assert findings(drill(STAYS, *clients, rejections=({},), checked=checked)) == [Severity.WARNING]


def test_a_reader_is_not_blamed_for_a_client_that_tries_each_node() -> None:
    requests = {APP: {"n1": 900}, OTHER: {"n1": 300, "n2": 300}}
    journal = drill(
        STAYS, client(), client(OTHER), rejections=({},), checked={"requests": requests}
    )
    assert findings(journal) == [Severity.WARNING]


def test_rejections_of_an_unknown_client_on_the_former_leader_are_a_warning() -> None:
    journal = drill(FOLLOWS, rejections=({},), checked={"requests": {APP: {"n2": 300}}})
    assert findings(journal) == [Severity.WARNING]


@pytest.mark.parametrize(
    ("rejection", "fields", "verdict"),
    [
        ({"is_new": True}, {}, Verdict.FAIL),
        ({"is_new": False}, {}, Verdict.PASS),
        ({"is_new": True, "count": 6}, {}, Verdict.PASS),
        ({"is_new": True}, {"nodes": ALL}, Verdict.PASS),
        ({"is_new": True, "address": APP}, {}, Verdict.FAIL),
        ({"is_new": False, "address": APP}, {}, Verdict.PASS),
        ({"is_new": True, "address": APP, "node": "n3"}, {}, Verdict.PASS),
        ({"address": APP, "login": "shop"}, {"logins": {"n1": ("shop",)}}, Verdict.FAIL),
        ({"address": APP, "login": "agent"}, {"logins": {"n1": ("shop",)}}, Verdict.PASS),
    ],
)
def test_a_denied_login_fails_only_if_it_worked_before(
    rejection: Any, fields: Any, verdict: Verdict
) -> None:
    denial = {"node": "n2", "kind": "access", **rejection}
    checked = {"requests": {APP: {"n2": 300}}}
    journal = drill(FOLLOWS, client(**fields), rejections=(denial,), checked=checked)
    assert judge(journal).verdict is verdict


def test_a_client_that_returns_only_with_its_node_is_a_warning() -> None:
    journal = drill(STAYS, missed=True)
    assert row(journal) == f"{APP} back only with n1"
    assert findings(journal) == [Severity.WARNING]
    assert findings(drill({"n1": [(-3, 0)], "n2": [(16, 80)]}, missed=True)) == []


def test_what_was_not_seen_is_unknown() -> None:
    assert "the clients of n3 are unknown" in row(drill(FOLLOWS, unknown={"n3": "no python3"}))


def test_the_lane_of_a_rejected_client_shows_how_long_it_was_rejected() -> None:
    journal = drill(STAYS, rejections=({},))
    (lane,) = ClientsReport().lanes(judge(journal), journal)
    (mark,) = (mark for mark in lane.marks if mark.label == "still rejected")
    assert mark.end.hi - mark.start.lo == pytest.approx(80, abs=0.5)


def test_many_clients_take_one_short_line_and_few_lanes() -> None:
    clients = [client(f"192.0.2.{number}") for number in range(1, 201)]
    assert row(drill(FOLLOWS, *clients)) == f"{APP} connected (and 199 more)"
    requests = {each.address: {"n1": 300} for each in clients}
    journal = drill(STAYS, *clients, rejections=({},), checked={"requests": requests})
    assert len([*ClientsReport().lanes(judge(journal), journal)]) == 8
