"""`probes`: no health probe of `raft_probes` fails for longer than its limit.

The check applies to every drill, whether or not the drill lists it under `expects:`.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from msgspec.structs import replace

from raftfleet.analysis.probes import probe_results
from raftfleet.journal import phrases

from .evidence import why_not_started
from .finding import Check, Finding, Severity

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from raftfleet.analysis.drill import DrillFacts
    from raftfleet.analysis.probes import ProbeResult

__all__ = ["PROBES", "ended_by_probe", "without_gaps_of_early_end"]

_NAME = "probes"


def _judge(window: DrillFacts) -> Iterator[Finding]:
    probes = list(probe_results(window))
    if probes and why_not_started(window):  # the drill cannot have caused a failure
        return
    for probe in probes:
        yield from _findings(probe)


def _findings(probe: ProbeResult) -> Iterator[Finding]:
    if trip := probe.tripped:
        what = "could not run" if trip.unknown else "failed"
        text = f"health probe {probe.name} {what} for longer than its limit of {probe.limit:g} s: {trip.reason}"
        severity = Severity.GAP if trip.unknown else Severity.VIOLATION
        hint = "make the probe's host or Prometheus reachable, and run the drill again"
        yield Finding(_NAME, severity, text, t=trip.t, stated=True, hint=hint * trip.unknown)
        return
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


def ended_by_probe(window: DrillFacts) -> bool:
    """Return whether a health probe ended a drill before its tasks were complete."""
    return window.ended is not None and window.ended.aborted.startswith(phrases.PROBE_TRIPPED)


def without_gaps_of_early_end(window: DrillFacts, findings: Iterable[Finding]) -> Iterator[Finding]:
    """Yield the findings, downgrading "missing evidence" to notes if the drill ended early.

    This applies only if a failing health probe ended the drill. The drill then had no chance to
    collect its evidence, and the finding about the probe decides the verdict.
    """
    early = ended_by_probe(window)
    for finding in findings:
        follows = early and finding.severity is Severity.GAP and finding.check != _NAME
        yield replace(finding, severity=Severity.NOTE) if follows else finding


PROBES = Check(
    _NAME, _judge, hint="find out why the application did not recover, or raise the probe's `limit`"
)
