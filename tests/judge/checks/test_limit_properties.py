"""Properties of every limit, on seeded synthetic journals.

A longer outage, a greater loss or a missing recovery never improves a verdict, and a limit is never
met without its evidence.
"""

from collections.abc import Callable
from random import Random
from typing import Any, NamedTuple

import pytest
from msgspec.structs import replace

from raftfleet.domain.claims import Holds, UnknownClaim, Violated
from raftfleet.domain.values import Interval, NodeReturn, Role
from raftfleet.features.alerts.events import AlertPolled
from raftfleet.features.endpoints.events import EndpointReadBack, EndpointWrite
from raftfleet.features.kubernetes.events import ApiClientsStarted
from raftfleet.features.messaging.events import MessageSent
from raftfleet.features.probes.events import ProbeEnded, ProbeStarted
from raftfleet.features.topics.events import TopicsListed
from raftfleet.journal import Journal
from raftfleet.journal import events as ev
from raftfleet.judge.report.verdict_lines import result_rows
from raftfleet.judge.verdict import Severity, Verdict, judge
from raftfleet.testing.journal import Story, with_changes
from tests.features.alerts.story import with_alert
from tests.features.endpoints.story import BOTH, EndpointStory
from tests.features.messaging import story as messaging
from tests.features.procedure.observed_story import ObservedStory
from tests.judge.analysis.latency_stories import Workload
from tests.judge.analysis.test_allowed_losses import ASYNCHRONOUS

from .broker_story import BrokerStory

VERDICTS = (Verdict.PASS, Verdict.INCONCLUSIVE, Verdict.FAIL)
CLAIMS = (Holds, UnknownClaim, Violated)


class Harm(NamedTuple):
    """An outage of ``size`` seconds, or a loss of that many seconds or writes, and its limit."""

    limit: float
    size: int
    recovers: bool = True

    def limits(self, key: str) -> dict[str, Any]:
        return {"budget": {key: self.limit}, "stated": {key: "the limit"}}

    def drill(self, key: str) -> Story:
        return Story().running().drill("terms-monotonic", **self.limits(key))

    @property
    def results(self) -> list[bool]:
        """Whether a client works in each second."""
        return [True] * 2 + [False] * self.size + [self.recovers] * 2


def written(story: Story) -> Story:
    """Add direct writes that meet any limit, so that another client decides the outcome."""
    return story.writer("n1").writes(0.5).writer_stops("n1").read()


def outage(harm: Harm) -> Journal:
    story = harm.drill("outage").writer("n1")
    for works in harm.results:
        story.writes(1, "ok" if works else "refused")
    return story.writer_stops("n1").read().end().journal()


def failover(harm: Harm) -> Journal:
    story = harm.drill("failover").stop("n1").let(harm.size)
    return (story.elect("n2", term=2) if harm.recovers else story).let(1).end().journal()


def failover_or_return(harm: Harm) -> Journal:
    """Without a failover, the old leader returns. The expected failover time is unknown."""
    story = Story(timing=None).running().drill("terms-monotonic", **harm.limits("failover"))
    story.stop("n1").let(harm.size)
    if harm.recovers:
        return story.elect("n2", term=2).end().journal()
    return story.let(0.1).start("n1").let(1).end().journal()


def exit_latency(harm: Harm) -> Journal:
    story = harm.drill("exit")
    story.stop("n3", took=harm.size) if harm.recovers else story.resist("n3", waited=harm.size)
    return story.end().journal()


def latency(harm: Harm) -> Journal:
    load, slow = Workload(latency=harm.limit / 200).run(1).fault(), harm.size / 200
    return load.run(1, slow).undo().run(1, 0.001 if harm.recovers else slow).journal()


def data_loss(harm: Harm) -> Journal:
    story = harm.drill("data_loss_writes")
    story.writer("n1").write("kept", "1")
    for number in range(harm.size):
        story.write(f"lost-{number}", "1")
    story.writer_stops("n1").stop("n1", "KILL", status=-9, lines=()).let(4).elect("n2", term=2)
    story.start("n1", term=2, role=Role.FOLLOWER, leader="n2")
    story.stored = {node: dict.fromkeys(story.acknowledged) | {"kept": "1"} for node in story.nodes}
    return asynchronous(story.read(missed=() if harm.recovers else ("n3",)).end().journal())


def asynchronous(journal: Journal) -> Journal:
    return with_changes(
        journal,
        lambda e: replace(e, may_lose=ASYNCHRONOUS) if isinstance(e, ev.ClusterDescribed) else e,
    )


def endpoint(harm: Harm) -> Journal:
    client = EndpointStory(written(harm.drill("outage"))).run(harm.size, "pooled")
    return client.wait(*() if harm.recovers else ("pooled",)).end()


def endpoint_loss(harm: Harm) -> Journal:
    client = EndpointStory(harm.drill("data_loss_writes"))
    missing = tuple(client.keys[-harm.size :])
    client.story.stop("n1", "KILL", status=-9, lines=()).let(4).elect("n2", term=2)
    return asynchronous(client.wait(*() if harm.recovers else BOTH).end(missing=missing))


def apply(story: Story, *, works: bool, took: float = 0.1) -> None:
    sent, reason = story.now, "" if works else "refused"
    story.let(took).record(ev.ChangeApplied(server="api", host="n1", sent=sent, reason=reason))
    story.let(0.9)


def kubectl(harm: Harm) -> Journal:
    story = written(harm.drill("outage"))
    story.record(ApiClientsStarted(servers=("api",)))
    for works in harm.results:
        apply(story, works=works)
    return story.end().journal()


def hanging_kubectl(harm: Harm) -> Journal:
    story = written(harm.drill("outage"))
    story.record(ApiClientsStarted(servers=("api",)))
    apply(story, works=True)
    apply(story, works=harm.recovers, took=harm.size)
    return story.end().journal()


def probe(harm: Harm) -> Journal:
    story = Story().running().drill("terms-monotonic")
    story.record(ProbeStarted(probe="shop", kind="http", text="", limit=harm.limit, interval=1))
    for works in harm.results:
        sent, outcome = story.let(0.9).now, "ok" if works else "failed"
        story.let(0.1).record(ProbeEnded(probe="shop", sent=sent, outcome=outcome))
    return story.end().journal()


def messages(harm: Harm) -> Journal:
    bus = messaging.MessagingStory(messaging.drill(outage=harm.limit)).works().run(harm.size, "p1")
    return bus.wait(*() if harm.recovers else ("p1",)).begin_drain().end_drain()


def message_loss(harm: Harm) -> Journal:
    bus = messaging.MessagingStory(messaging.drill(data_loss=harm.limit), **messaging.ACKS_1)
    bus.works().run(harm.size, losing={"p1"})
    return bus.end("exhausted" if harm.recovers else "timeout")


def topics(harm: Harm) -> Journal:
    story = BrokerStory(assigned=True).drill(**harm.limits("outage"))
    story.create("orders-0", ["n1", "n2"], min_in_sync=2).poll().let(6).poll()
    story.writer("n1").writes(0.5).kill("n2").writes(harm.size)
    if harm.recovers:
        story.restart("n2").resync()
    return story.writes(2).writer_stops("n1").read().end().journal()


def detection(harm: Harm) -> Journal:
    script = f".({'.' * harm.size}{'F' if harm.recovers else '.'})."
    return with_alert(harm.drill("time_to_detection"), script, harm.limit).end().journal()


def resolution(harm: Harm) -> Journal:
    script = f".(F){'F' * harm.size}{'.' if harm.recovers else 'F'}"
    return with_alert(Story().running().drill("terms-monotonic"), script).end().journal()


def redundancy(harm: Harm) -> Journal:
    story = harm.drill("time_to_redundancy")
    since = story.now
    story.stop("n2", "KILL", took=0.01, status=-9, lines=()).let(harm.size)
    if harm.recovers:
        story.start("n2", took=0.01)
    node = NodeReturn(node="n2", ready=story.now if harm.recovers else None)
    story.record(ev.ReturnAwaited(incident="crash", since=since, timeout=30, nodes=(node,)))
    return story.let(1).end().journal()


def restore(harm: Harm, key: str = "recovery_time") -> Journal:
    story = ObservedStory().begin("restores", read_from="copy", **harm.limits(key))
    backup = tuple(story.acknowledged)
    story.serve(harm.size)
    healthy = Interval(story.now, story.now) if harm.recovers else None
    story.record(ev.RestoreAwaited(cluster="copy", timeout=60, healthy=healthy))
    if healthy:
        story.record(ev.RestoreRead(node="r1", created=backup))
    return story.finish().journal


def recovery_point(harm: Harm) -> Journal:
    return restore(harm, "data_loss")


# The subject of each scenario's claim, and the events that are its evidence.
SCENARIOS: dict[Callable[[Harm], Journal], tuple[str, Any]] = {
    outage: ("max_outage", ev.WriteEnded),
    failover: ("max_failover", ev.StatusSeen),
    failover_or_return: ("max_failover", ev.StatusSeen),
    exit_latency: ("max_exit", ev.NodeExited),
    latency: ("max_latency", ev.WriteEnded),
    data_loss: ("max_data_loss", ev.StoreRead),
    endpoint: ("max_outage", EndpointWrite),
    endpoint_loss: ("max_data_loss", EndpointReadBack),
    kubectl: ("max_outage", ev.ChangeApplied),
    hanging_kubectl: ("max_outage", ev.ChangeApplied),
    probe: ("the limit of probe shop", ProbeEnded),
    messages: ("max_outage", MessageSent),
    message_loss: ("max_data_loss", MessageSent),
    topics: ("max_outage", ev.StatusSeen),
    detection: ("max_time_to_detection", AlertPolled),
    resolution: ("the resolve_deadline of alert Down", AlertPolled),
    redundancy: ("max_time_to_redundancy", ev.ReturnAwaited),
    restore: ("max_recovery_time", ev.RestoreAwaited),
    recovery_point: ("max_data_loss", ev.RestoreRead),
}
CLIENTS = (outage, endpoint, kubectl, probe, messages)


def rated(scenario: Any, journal: Journal) -> tuple[int, int]:
    """Return the ranks of the verdict and of the limit's claim, from 0 (good) to 2 (bad)."""
    (drill,) = judge(journal).drills
    kind = next(
        (type(c) for c in drill.claims if c.subject == SCENARIOS[scenario][0]), UnknownClaim
    )
    assert drill.verdict is Verdict.FAIL or kind is not Violated
    assert drill.verdict is not Verdict.PASS or not any(each.is_undecided for each in drill.limits)
    return VERDICTS.index(drill.verdict), CLAIMS.index(kind)


@pytest.mark.parametrize("seed", range(2))
@pytest.mark.parametrize("scenario", SCENARIOS)
def test_more_harm_never_improves_the_result(scenario: Any, seed: int) -> None:
    rng = Random(f"{scenario.__name__} {seed}")
    limit, sizes = rng.uniform(4, 7), [1, *sorted(rng.sample(range(2, 10), 3)), 10]
    ended, unended = (
        [rated(scenario, scenario(Harm(limit, size, recovers))) for size in sizes]
        for recovers in (True, False)
    )
    assert (ended[0], ended[-1]) == ((0, 0), (2, 2))
    for ranks in (*zip(*ended, strict=True), *zip(*unended, strict=True)):
        assert list(ranks) == sorted(ranks)
    for (verdict, claim), (unended_verdict, unended_claim) in zip(ended, unended, strict=True):
        assert unended_verdict >= verdict
        assert unended_claim or not claim


@pytest.mark.parametrize("scenario", SCENARIOS)
def test_a_limit_is_not_met_without_its_evidence(scenario: Any) -> None:
    journal, evidence = scenario(Harm(5, 1)), SCENARIOS[scenario][1]
    assert rated(scenario, journal) == (0, 0)
    bare = with_changes(journal, lambda event: None if isinstance(event, evidence) else event)
    if scenario is topics:  # the statuses are also the only sign that the application has topics
        unlisted = TopicsListed(node="n1", replicas={}, problem="refused")
        bare = with_changes(
            journal, lambda e: replace(unlisted, t=e.t) if isinstance(e, evidence) else e
        )
    assert rated(scenario, bare)[1] == CLAIMS.index(UnknownClaim)


@pytest.mark.parametrize("seed", range(3))
@pytest.mark.parametrize("scenario", CLIENTS)
def test_an_outage_does_not_pass_because_its_failures_went_unrecorded(
    scenario: Any, seed: int
) -> None:
    journal, evidence = scenario(Harm(4, 10)), SCENARIOS[scenario][1]
    start = journal.of(evidence)[0].t + 3 + Random(seed).uniform(0, 2)
    thinned = with_changes(
        journal, lambda e: None if isinstance(e, evidence) and start < e.t < start + 7 else e
    )
    assert 0 not in rated(scenario, thinned)


@pytest.mark.parametrize("scenario", CLIENTS)
def test_time_without_a_quorum_does_not_count(scenario: Any) -> None:
    journal = scenario(Harm(5, 10))
    start = journal.of(SCENARIOS[scenario][1])[0].t + 2.5
    end, events = start + 9, list(journal.events)
    for node in ("n2", "n3"):
        events += [
            ev.FaultIntent(t=start, fault=node, kind="pause", targets=(node,)),
            ev.FaultConfirmed(t=start, fault=node, at=Interval(start, start)),
            ev.FaultUndone(t=end, fault=node, at=Interval(end, end), by="us"),
        ]
    ordered = type(journal)(tuple(sorted(events, key=lambda event: event.t)), journal.torn)
    (drill,) = judge(with_changes(ordered, lambda event: event)).drills
    (limit,) = drill.limits
    # Most scenarios send no direct writes during this fault, which leaves only those undecided.
    assert isinstance(limit.claim, Holds) or "nothing was written" in limit.claim.reason
    assert all(
        f.check == "progress"
        for f in drill.findings
        if "limit" in f.message and f.severity is Severity.GAP
    )
    assert rated(scenario, journal) == (2, 2)


def rows(journal: Journal) -> dict[str, str]:
    return {row.about: row.text for row in result_rows(judge(journal).summary)}


def test_a_limit_that_did_not_apply_is_not_tested_and_the_drill_passes() -> None:
    journal = Harm(5, 0).drill("failover").stop("n3").start("n3").end().journal()
    assert judge(journal).verdict is Verdict.PASS
    assert rows(journal)["limits"] == "max_failover 5 s not tested"
    assert "max_failover" not in rows(journal).get("unknown", "")


def test_a_limit_is_not_met_if_nothing_was_written_during_the_fault() -> None:
    journal = written(Harm(5, 0).drill("outage")).let(1).stop("n3").start("n3").end().journal()
    assert judge(journal).verdict is Verdict.INCONCLUSIVE
    assert rows(journal)["limits"] == "max_outage 5 s could not be checked"


def test_the_outage_line_names_the_client_that_exceeded_the_limit() -> None:
    assert "your limit of 5 s is EXCEEDED for kubectl" in rows(kubectl(Harm(5, 8)))["outage"]


def test_a_misnamed_limit_is_a_warning_in_the_verdict() -> None:
    story = Story().running().drill("terms-monotonic", misnamed_limits=("`MAX_EXIT` is ignored",))
    (drill,) = judge(story.end().journal()).drills
    assert [finding.message for finding in drill.of(Severity.WARNING)] == ["`MAX_EXIT` is ignored"]
    assert drill.verdict is Verdict.PASS
