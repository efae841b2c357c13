"""The rules for good news: a pass, "none" and "met" never stand beside evidence against them.

The evidence comes from the journal's events wherever possible, and not from the code that judges.
"""

import math
from collections.abc import Iterator
from itertools import pairwise

from raftfleet.domain.claims import Holds
from raftfleet.domain.state.data_activity import is_named_temporary
from raftfleet.features.endpoints.events import EndpointReadBack, EndpointWrite
from raftfleet.journal import events as ev
from raftfleet.journal.history_events import Moment, StateRecorded
from raftfleet.judge.history.model import Point
from raftfleet.judge.report.table_cells import table_cells

BAD_NEWS = ("NOThealthy", "INCOMPLETE", "EXCEEDED", "YES,", "YES:")
_DEFAULT_LOSS = 1.0
"""The seconds of a client's writes that can be lost without a chosen bound."""


def contradictions(shown, journal) -> list[str]:
    """Return the rules that the `Outputs` of a run break."""
    rules = (_exit_code, _counted_losses, _bounds_of_losses, _limits, _timings)
    return [text for rule in rules for text in rule(shown, journal)]


def _exit_code(shown, _journal) -> Iterator[str]:
    """No output has bad news beside exit code 0, unless the run has stopped the nodes on purpose."""
    final = shown.result.final
    is_planned = final.down and (final.is_observed_only or {*final.down} <= {*final.stopped})
    if shown.exit_code or is_planned:
        return
    texts = (shown.screen, shown.markdown, shown.page, *shown.suites)
    yield from (f"exit code 0 beside {word}" for word in BAD_NEWS if word in "".join(texts))
    if shown.json["final_state"]["condition"] == "unhealthy":
        yield "exit code 0 beside an unhealthy cluster in the JSON"


def _counted_losses(shown, journal) -> Iterator[str]:
    """A counted decrease is never "none". That of an unused object passes only with an explanation."""
    whole, states = shown.result.whole, {state.moment: state for state in journal.of(StateRecorded)}
    says_none = table_cells(whole)["lost"] == "none" or shown.json["data_loss"]["kind"] == "none"
    if says_none and any(event.missing for event in journal.of(EndpointReadBack)):
        yield 'a client has lost writes beside "none"'
    if not {Moment.BEFORE, Moment.AFTER} <= states.keys() or not states[Moment.BEFORE].compares:
        return
    before, after = (
        {old.key: old for old in states[Moment.BEFORE].data.objects},
        states[Moment.AFTER],
    )
    for new in after.data.objects:
        old = before.get(new.key, new)
        is_exact = not (old.is_estimated or new.is_estimated or None in {old.durable, new.durable})
        is_temporary = old.temporary or is_named_temporary(old.name)
        if not is_exact or is_temporary or new.durable >= old.durable:
            continue
        if says_none:
            yield f'{new.label} has fewer items beside "none"'
        is_unused = after.usage and after.usage.is_complete and new.key not in after.usage.written
        is_explained = after.evidence or after.expected_losses or after.accepted_losses
        if is_unused and not (is_explained or shown.exit_code):
            yield f"{new.label} was not in use and has fewer items beside exit code 0"


def _bounds_of_losses(shown, journal) -> Iterator[str]:
    """A client's lost writes pass only within the user's bound, the product's or the default."""
    has_lost_power = any(fault.kind == "power-off" for fault in journal.of(ev.FaultIntent))
    clusters = journal.of(ev.ClusterDescribed)
    allowed = [cluster.may_forget if has_lost_power else cluster.may_lose for cluster in clusters]
    if shown.exit_code or any(loss and loss.seconds is not None for loss in allowed):
        return
    for drill, started in zip(shown.result.drills, journal.of(ev.DrillStarted), strict=True):
        bound = started.budget["data_loss"] if "data_loss" in started.stated else _DEFAULT_LOSS
        for lost in (m for m in drill.measurements if m.key == "data_loss" and m.owner.label):
            if lost.value and lost.value.lo > bound:
                yield f"{lost.owner.label} has lost {lost.value.lo:.1f} s beside exit code 0"


def _limits(shown, _journal) -> Iterator[str]:
    """A limit is met only if no measurement and no value of the history is above it."""
    for drill, run in zip(shown.result.drills, shown.history, strict=False):
        for limit in (limit for limit in drill.limits if isinstance(limit.claim, Holds)):
            values = [m.value.hi for m in drill.measurements if m.key == limit.key and m.counts]
            # The history has the whole duration of a failover, including any time without a quorum.
            is_same = limit.key != "failover"
            values += [s.hi for s in run.samples if s.measure == limit.key and is_same]
            if max(values) > limit.amount + 1e-6:
                yield f"the limit for {limit.key} is met beside {max(values)}"
            if limit.key == "data_loss" and drill.loss.kind == "lost":
                yield "the limit for data_loss is met beside lost data"


def _timings(shown, journal) -> Iterator[str]:
    """The history and the metrics have the upper bound, which covers an endpoint's longest pause."""
    for run in shown.history:
        for sample in (s for s in run.samples if Point(run, s).seconds < s.hi):
            yield f"the history understates the {sample.measure}"
    whole = shown.result.whole
    for name, ranges in (
        ("failover", [failover.elected for failover in whole.failovers]),
        ("exit_latency", [exit_.latency for exit_ in whole.exits if exit_.latency]),
    ):
        if not {s.value for s in shown.metric(f"{name}_seconds")} <= {r.hi for r in ranges}:
            yield f"a metric understates the {name}"
    if shown.history[1:] or not shown.history:
        return
    exported = {s.labels[-2:]: s.value for s in shown.metric("drill_run_timing_seconds")}
    for (measure, kind), seconds in exported.items():
        endpoint = kind.removeprefix("endpoint ").removesuffix(", no failover")
        if measure == "outage" and seconds < longest_failure(journal, endpoint) - 1e-6:
            yield f"the outage of {kind} is stored as only {seconds} s"


def longest_failure(journal, endpoint: str) -> float:
    """Return the longest time between two acknowledged writes of an endpoint that has a failed write."""
    writes = [write for write in journal.of(EndpointWrite) if write.endpoint == endpoint]
    failed = [write.t for write in writes if write.outcome != "ok"]
    pauses = pairwise(write.t for write in writes if write.outcome == "ok")
    has_quorum = not any(drill.allow_quorum_loss for drill in journal.of(ev.DrillStarted))
    seconds = (hi - lo for lo, hi in pauses if has_quorum and any(lo < t < hi for t in failed))
    return max(seconds, default=-math.inf)
