"""An endpoint is not blamed for the time in which the drill had taken its `via` host down."""

import pytest

from raftfleet.journal import events as ev
from raftfleet.judge.verdict import Finding, Severity, judge
from raftfleet.testing.journal import Story
from tests.features.endpoints.story import BOTH, EndpointStory


def started(via: str, **limits: float) -> EndpointStory:
    return EndpointStory(Story().running().drill("endpoints", budget=limits), via)


def fail_during(app: EndpointStory, kind: str, node: str) -> EndpointStory:
    """Make every operation of an endpoint fail for as long as a fault lasts."""
    app.story.fault(kind, node, peers=[name for name in ("n1", "n2", "n3") if name != node])
    app.wait(*BOTH, without=node)
    app.story.undo(kind, node)
    return app


def findings(app: EndpointStory) -> list[Finding]:
    (drill,) = judge(app.wait().end()).drills
    return [finding for finding in drill.findings if finding.endpoint]


@pytest.mark.parametrize("kind", ["power-off", "partition", "partition-in", "partition-out"])
def test_failures_while_the_via_host_is_down_are_inconclusive(kind: str) -> None:
    recovery, outage = findings(fail_during(started("n3", outage=1), kind, "n3"))
    for finding in (recovery, outage):
        assert finding.severity is Severity.GAP
        assert "connect through n3, which the drill took down" in finding.hint


def test_the_loss_of_a_host_includes_the_nodes_of_other_clusters() -> None:
    app = started("etcd3")
    nodes: dict[str, tuple[str, ...]] = {"db": ("n3",), "dcs": ("etcd3",)}
    app.story.record(
        ev.FaultAcrossClusters(kind="partition", selection="zone c", cluster="db", nodes=nodes)
    )
    assert [f.severity for f in findings(fail_during(app, "partition", "n3"))] == [Severity.GAP]


@pytest.mark.parametrize(("via", "kind"), [("", "partition"), ("n2", "partition"), ("n3", "pause")])
def test_a_fault_that_leaves_the_via_host_up_is_no_excuse(via: str, kind: str) -> None:
    recovery, outage = findings(fail_during(started(via, outage=1), kind, "n3"))
    assert recovery.severity is outage.severity is Severity.VIOLATION


def test_failures_after_the_via_host_has_returned_count() -> None:
    app = fail_during(started("n3"), "partition", "n3").wait(*BOTH)
    assert [finding.severity for finding in findings(app)] == [Severity.VIOLATION, Severity.GAP]


@pytest.mark.parametrize(("via", "severity"), [("n3", Severity.GAP), ("n2", Severity.VIOLATION)])
def test_slow_writes_count_only_while_the_via_host_is_up(via: str, severity: Severity) -> None:
    app = started(via, latency=0.05)
    app.story.fault("partition", "n3", peers=["n1", "n2"]).let(0.1)
    app.run(2, late=0.08).story.undo("partition", "n3")
    assert [f.severity for f in findings(app) if f.check == "latency"] == [severity]
