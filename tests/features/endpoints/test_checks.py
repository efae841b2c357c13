"""`endpoints` judges the recovery, outage and lost writes of client endpoints, in every output."""

import io
from xml.etree import ElementTree as ET

import pytest
from msgspec.structs import replace

from raftfleet.commands.validate.record import Attempt
from raftfleet.commands.validate.result import attempt_result
from raftfleet.domain.values import MayLose
from raftfleet.features.endpoints import events as ev
from raftfleet.features.endpoints.metrics import METRICS
from raftfleet.features.endpoints.result import Endpoints
from raftfleet.journal.events import ClusterDescribed
from raftfleet.judge.analysis.feature_results import FeatureResults
from raftfleet.judge.report.junit import junit_xml
from raftfleet.judge.report.summary_json import judgement_json
from raftfleet.judge.report.terminal import Terminal
from raftfleet.judge.report.verdict_lines import result_rows
from raftfleet.judge.report.verdict_screen import show_verdict_screen
from raftfleet.judge.verdict import Severity, judge
from raftfleet.judge.verdict.series import SeriesRun
from raftfleet.testing.journal import Story, with_changes
from tests.features.endpoints.story import BOTH, ERROR, EndpointStory
lazy from raftfleet.journal import Journal
lazy from tests.judge.checks.conftest import Ask


def started(**limits: float) -> EndpointStory:
    stated = {name: f"max_{name} {seconds:g}s" for name, seconds in limits.items()}
    return EndpointStory(Story().running().drill("writes-survive", budget=limits, stated=stated))


def rows(journal: Journal) -> dict[str, str]:
    return {row.about: row.text for row in result_rows(judge(journal).summary)}


@pytest.mark.parametrize(("late", "verdict"), [(0.4, "fail"), (1.5, "inconclusive")])
def test_only_a_long_delay_of_a_write_can_hide_a_recovery(late: float, verdict: str) -> None:
    story = started(outage=5).run(3, *BOTH)
    story.story.let(late)
    assert judge(story.run(0.1, *BOTH, late=late).run(3, *BOTH).wait().end()).verdict == verdict


def test_an_outage_within_the_limit_is_measured_and_passes(ask: Ask) -> None:
    journal = started(outage=3).run(2, *BOTH).wait().end()
    assert ask("endpoints", journal) == []
    summary = judgement_json(judge(journal))
    (endpoint,) = summary["drills"][0]["endpoints"]
    assert endpoint["outage"] == pytest.approx([2.01, 2.1])
    assert (summary["scope"], endpoint["verdict"], endpoint["lost"]) == ("endpoints", "pass", 0)
    lines = rows(journal)
    assert lines["endpoint"] == (
        "app: outage 2.0-2.1 s; your limit of 3 s is met; lost none of 100 writes"
    )
    assert lines["measured"] == "on the nodes and through the endpoint app"


def test_a_verdict_without_endpoints_states_its_scope() -> None:
    journal = Story().running().drill().end().journal()
    assert rows(journal)["measured"].startswith("directly on the nodes; `raft_endpoints` adds")
    assert judgement_json(judge(journal))["scope"] == "nodes"


@pytest.mark.parametrize("others_succeed", [False, True])
def test_operations_that_hang_throughout_the_wait_fail_the_drill(
    ask: Ask, *, others_succeed: bool
) -> None:
    endpoint = started()
    since = endpoint.story.now
    endpoint.run(3) if others_succeed else endpoint.story.let(3)
    endpoint.record(ev.EndpointAwaited, since=since, timeout=3.0, without="n1").story.let(0.1)
    for connection in BOTH:
        hung = {"connection": connection, "key": f"p-{connection}-hung", "sent": since}
        endpoint.record(ev.EndpointWrite, intended=since, outcome="ok", **hung)
    (finding,) = ask("endpoints", endpoint.wait().end())
    assert finding.severity is Severity.VIOLATION
    assert "2 operations got neither a response nor an error" in finding.message


def test_a_stuck_long_lived_connection_fails_the_drill_in_every_output(ask: Ask) -> None:
    journal = started().wait("pooled").end()
    (finding,) = ask("endpoints", journal)
    assert finding.message == (
        f"endpoint app did not recover within 3 s after the faults; last error: {ERROR} "
        "(30 of 30 operations on long-lived connections failed)"
    )
    judgement = judge(journal)
    assert judgement.verdict == "fail"
    assert "did NOT recover; outage > 2.9 s on long-lived connections" in rows(journal)["endpoint"]
    assert rows(journal)["endpoint"].endswith(f"last error: {ERROR}")
    report = ET.fromstring(junit_xml(journal))
    (failure,) = report.findall(".//testcase[@name='endpoint app']/failure")
    assert failure.get("message") == finding.message
    samples = {(s.metric, *s.labels): s.value for s in METRICS.samples(judgement.drills[0], ())}
    assert samples["raftfleet_endpoint_recovered", "app"] == 0
    assert samples["raftfleet_endpoint_outage_min_seconds", "app", "pooled"] > 2.9
    assert ("raftfleet_endpoint_outage_max_seconds", "app", "pooled") not in samples


def test_an_endpoint_that_fails_every_third_write_has_not_recovered(ask: Ask) -> None:
    (finding,) = ask("endpoints", started().wait("new", every=3).end(), Severity.VIOLATION)
    assert "10 of 30 operations on new connections failed" in finding.message


def test_the_return_of_the_failed_node_does_not_hide_a_missing_failover(ask: Ask) -> None:
    journal = started().wait(*BOTH, without="n1").wait().end()
    (finding,) = ask("endpoints", journal, Severity.VIOLATION)
    assert "did not recover within 3 s while n1 was unavailable" in finding.message


def test_an_outage_counts_against_the_limit_and_the_objective(ask: Ask) -> None:
    journal = started(outage=1).run(2, "new").wait().end()
    (finding,) = ask("endpoints", journal, Severity.VIOLATION)
    assert "on new connections for at least 2.0 s (max_outage 1s)" in finding.message
    attempt = attempt_result(journal, Attempt(run="r"))
    assert (attempt.outage, attempt.endpoints) == (pytest.approx((2.01, 2.1)), ("app",))
    assert SeriesRun(judge(journal)).longest("outage").lo == pytest.approx(2.01)  # type: ignore[union-attr]


def test_time_without_a_quorum_does_not_count_against_the_limit(ask: Ask) -> None:
    drill = started(outage=1)
    drill.story.fault("pause", "n2").fault("pause", "n3")
    drill.run(3, *BOTH).story.undo("pause", "n2").undo("pause", "n3")
    assert ask("endpoints", drill.wait().end()) == []


def test_a_stalled_controller_is_not_blamed_on_the_endpoint(ask: Ask) -> None:
    drill = started(outage=1).run(0.1, *BOTH)
    drill.story.let(2)
    (finding,) = ask("endpoints", drill.run(0.1, late=2).wait().end())
    assert finding.severity is Severity.GAP


@pytest.mark.parametrize(("seconds", "severity"), [(6, Severity.VIOLATION), (2, Severity.GAP)])
def test_a_stalled_controller_does_not_excuse_an_endpoint_that_keeps_failing(
    ask: Ask, seconds: int, severity: Severity
) -> None:
    drill = started()
    since = drill.story.now
    drill.story.let(10)
    drill.run(0.1, late=10).run(seconds, *BOTH)
    drill.record(ev.EndpointAwaited, since=since, timeout=10.0 + seconds)
    (finding,) = ask("endpoints", drill.end())
    assert finding.severity is severity


def test_a_pause_of_the_writers_is_no_outage(ask: Ask) -> None:
    drill = started(outage=1).writers(ev.EndpointWriterStopped)
    drill.story.let(5)
    journal = drill.writers(ev.EndpointWriterStarted, period=0.1).wait().end()
    assert ask("endpoints", journal) == []
    assert rows(journal)["endpoint"].startswith("app: no outage longer than 0.")


def test_a_missing_write_is_a_violation_and_a_failed_read_back_is_not(ask: Ask) -> None:
    (lost,) = ask("endpoints", started().wait().end(missing=("p-new-00003",)))
    assert lost.severity is Severity.VIOLATION
    assert lost.message == "endpoint app lost 1 of 100 acknowledged writes"
    (unread,) = ask("endpoints", started().wait().end(reason="timed out"))
    assert unread.severity is Severity.GAP


@pytest.mark.parametrize(
    ("newest", "limits", "severity"),
    [
        (4, {}, Severity.WARNING),
        (4, {"data_loss": 0}, Severity.VIOLATION),
        (4, {"data_loss_writes": 4}, Severity.WARNING),
        (4, {"data_loss_writes": 3}, Severity.VIOLATION),
        (40, {}, Severity.VIOLATION),
    ],
)
def test_asynchronous_replication_allows_only_the_loss_of_recent_writes(
    ask: Ask, newest: int, limits: dict[str, float], severity: Severity
) -> None:
    drill = started(**limits)
    missing = tuple(drill.keys[-newest:])
    drill.story.stop("n1", "KILL", took=0.01, status=None, lines=()).let(1).elect("n2", term=2)
    may_lose = MayLose(why="replication is asynchronous", seconds=1.0)
    journal = with_changes(
        drill.wait().end(missing=missing),
        lambda e: replace(e, may_lose=may_lose) if isinstance(e, ClusterDescribed) else e,
    )
    finding = ask("endpoints", journal)[0]
    assert finding.severity is severity
    if severity is Severity.WARNING:
        assert finding.message.endswith(". n1 failed before it had replicated them")


def test_a_bug_in_the_client_is_no_verdict_against_the_cluster(ask: Ask) -> None:
    drill = started(outage=1).record(ev.EndpointClientFailed, message="a bug (orders.py:7)")
    (finding,) = ask("endpoints", drill.wait(*BOTH).end(missing=("p-new-00003",)))
    assert finding.severity is Severity.GAP
    assert (
        finding.message
        == "endpoint app was not measured, because its client class has a bug: a bug (orders.py:7)"
    )


def test_an_endpoint_that_was_not_tested_after_the_faults_does_not_pass(ask: Ask) -> None:
    (finding,) = ask("endpoints", started().end())
    assert finding.severity is Severity.GAP


def test_an_endpoint_that_ignores_an_outage_of_the_nodes_gets_a_warning(ask: Ask) -> None:
    drill = started()
    for node in drill.story.nodes:
        drill.story.writer(node)
    for number, outcome in enumerate(["ok"] * 10 + ["refused"] * 30 + ["ok"] * 10):
        for node in drill.run(0.1).story.nodes:
            drill.story.write(node, str(number), outcome, via=node)
    for node in drill.story.nodes:
        drill.story.writer_stops(node)
    (finding,) = ask("endpoints", drill.wait().end())
    assert finding.severity is Severity.WARNING
    assert "leads to this cluster" in finding.hint


def test_keys_that_could_not_be_deleted_are_reported(ask: Ask) -> None:
    drill = started().wait().record(ev.EndpointReadBack)
    drill.story.end()
    drill.record(ev.EndpointKeysRemoved, prefix="p-", reason="timed out")
    (finding,) = ask("endpoints", drill.story.journal())
    assert finding.severity is Severity.WARNING
    assert (
        finding.message
        == "endpoint app could not delete the drill's keys with the prefix p-: timed out"
    )


def test_many_endpoints_fit_the_screen_and_the_failed_one_is_shown() -> None:
    journal = started(outage=1).wait("pooled").end()
    summary, screen = judge(journal).summary, io.StringIO()
    (failed,) = summary.whole.features[Endpoints].clients
    others = [replace(failed, name=f"other{number}", recovered=True) for number in range(20)]
    whole = replace(
        summary.whole, features=FeatureResults({Endpoints: Endpoints((*others, failed))})
    )
    show_verdict_screen(
        Terminal(screen, colour=False), replace(summary, whole=whole, final=None), None
    )
    assert len(screen.getvalue().splitlines()) <= 23
    assert "app: did NOT recover" in screen.getvalue()
    assert "and 19 more" in screen.getvalue()
    assert f"last error: {ERROR}" in " ".join(
        screen.getvalue().partition("\nendpoint  ")[2].split()
    )
