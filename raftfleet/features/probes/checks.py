"""`probes`: no health probe of `raft_probes` fails for longer than its limit.

The check applies to every drill, whether or not the drill lists it under `expects:`.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from raftfleet.checks.evidence import why_not_started
from raftfleet.checks.finding import Check, Examines, Finding, Severity

from .result import Probes

if TYPE_CHECKING:
    from collections.abc import Iterator

    from raftfleet.analysis.drill import DrillFacts

    from .result import ProbeResult

__all__ = ["PROBES"]

_NAME = "probes"


def _judge(window: DrillFacts) -> Iterator[Finding]:
    probes = window.result(Probes).probes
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
)
