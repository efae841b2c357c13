"""`probes`: no health probe of `raft_probes` fails for longer than its limit.

The check applies to every drill, whether or not the drill lists it under `expects:`. Time in which
the drill broke the quorum does not count. The drill is inconclusive if a probe can have exceeded its
limit, for example while it could not run.

The output of a command with `compare` also has to stay equal, or must not decrease.
"""

from collections.abc import Iterator

from raftfleet.judge.analysis.limits import meets
from raftfleet.judge.checks.aborted_drills import why_not_started
from raftfleet.judge.checks.distance import naming_distance
from raftfleet.judge.checks.finding import Check, Examines, Finding, Severity
from raftfleet.judge.checks.missing_evidence import HINT_GAP
from raftfleet.judge.checks.traits import Excuse, Precedence, Stage, Traits
lazy from raftfleet.judge.analysis.drill import DrillFacts

from .result import Comparison, ProbeResult, Probes

__all__ = ["PROBES"]

_NAME = "probes"
_HINT_REACH = (
    "keep the probe's host or Prometheus reachable during the faults, and run the drill again"
)


def _judge(window: DrillFacts) -> Iterator[Finding]:
    probes = window.result(Probes).probes
    if probes and why_not_started(window):  # the drill cannot have caused a failure
        return
    for probe in probes:
        comparison = probe.comparison
        if comparison and comparison.problem and not (window.cut and comparison.holds is None):
            yield _difference(probe.name, comparison)
        if not (comparison and comparison.holds is False):
            for finding in _findings(probe, completed=not window.cut):
                measured = None if probe.why_unknown else probe.counted
                yield naming_distance(window, finding, measured)


def _difference(name: str, comparison: Comparison) -> Finding:
    text = f"probe {name}: {comparison.problem}"
    if comparison.holds:
        hint = "check whether the command read from a node that was still catching up"
        return Finding(_NAME, Severity.WARNING, f"{text}, and then changed back", hint=hint)
    severity = Severity.GAP if comparison.holds is None else Severity.VIOLATION
    hint = "check the data that the command reads. If your application changes it, restrict the command to data that it keeps"
    return Finding(_NAME, severity, text, stated=True, hint=hint)


def _findings(probe: ProbeResult, *, completed: bool) -> Iterator[Finding]:
    if probe.tripped or probe.met is False:
        yield _over_limit(probe)
        return
    if probe.met is None and completed:
        text = f"it is unknown whether health probe {probe.name} met its limit of {probe.limit:g} s"
        text += f": {probe.why_unknown or probe.error or 'it has no result'}"
        hint = (
            _HINT_REACH
            if probe.why_unknown
            else "shorten the probe's `interval`, and run the drill again"
        )
        yield Finding(_NAME, Severity.GAP, text, stated=True, hint=hint)
    if probe.longest:
        lo, hi = probe.longest.lo, probe.longest.hi
        lasted = f"for {lo:.1f}-{hi:.1f} s" if probe.recovered else "when the drill ended"
        text = f"health probe {probe.name} failed {lasted} (limit {probe.limit:g} s): {probe.error}"
        yield Finding(
            _NAME, Severity.NOTE if probe.recovered else Severity.WARNING, text, stated=True
        )
    if probe.why_unknown:
        text = f"health probe {probe.name} could not run for {probe.unknown:.1f} s: {probe.why_unknown}"
        yield Finding(_NAME, Severity.NOTE, text, stated=True)


def _over_limit(probe: ProbeResult) -> Finding:
    trip, what, remark, hint = probe.tripped, "failed", "", ""
    if probe.met is None and trip and trip.unknown:
        what, hint = "could not run", _HINT_REACH
    elif probe.met is None and meets(probe.longest, probe.limit) is False:
        remark = ", including time in which the drill left no quorum"
        hint = "raise the probe's `limit` for this drill, or omit the probes with `-e raft_probes=`"
    elif probe.met is None:
        remark, hint = ", but an observation gap can hide a recovery", HINT_GAP
    text = (
        f"health probe {probe.name} {what} for longer than its limit of {probe.limit:g} s{remark}"
    )
    text += f": {trip.reason if trip else probe.error}"
    severity = Severity.GAP if probe.met is None else Severity.VIOLATION
    return Finding(_NAME, severity, text, t=trip.t if trip else None, stated=True, hint=hint)


PROBES = Check(
    _NAME,
    _judge,
    hint="find out why the application did not recover, or raise the probe's `limit`",
    examines=Examines(
        "successful attempt",
        lambda window: sum(probe.succeeded for probe in window.result(Probes).probes),
        configured=lambda window: window.result(Probes).probes,
        parts=lambda window: window.result(Probes).claims,
        absent="no health probe is defined",
        action="define `raft_probes` in the inventory (docs/guides/probes.md)",
    ),
    halts=True,
    traits=Traits(Stage.CLIENTS, Excuse.HOLE, precedence=Precedence.APPLICATION),
)
