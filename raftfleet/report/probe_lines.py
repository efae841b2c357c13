"""Describes the results of health probes in the verdict and in JUnit reports."""

from __future__ import annotations

from typing import TYPE_CHECKING

from raftfleet.checks import Verdict

from .text import duration_range

if TYPE_CHECKING:
    from collections.abc import Sequence

    from raftfleet.analysis.probes import ProbeResult

__all__ = ["describe_probe", "describe_probes", "probe_verdict"]

_ORDER = (Verdict.FAIL, Verdict.INCONCLUSIVE, Verdict.PASS)


def probe_verdict(probe: ProbeResult) -> Verdict:
    """Return the verdict of one health probe: FAIL if it failed for longer than its limit.

    The verdict is INCONCLUSIVE if the probe was unable to run for that long, or never succeeded.
    Otherwise it is PASS.
    """
    if probe.tripped:
        return Verdict.INCONCLUSIVE if probe.tripped.unknown else Verdict.FAIL
    return Verdict.PASS if probe.succeeded else Verdict.INCONCLUSIVE


def describe_probe(probe: ProbeResult) -> str:
    """Return how long a health probe failed, such as "shop failed for 1.0-2.1 s (limit 10 s)"."""
    if not probe.succeeded:
        return f"{probe.name} never succeeded"
    parts = []
    if probe.failed and probe.longest:
        limit = f"limit {probe.limit:g} s"
        if probe.longest != probe.failed:
            limit = f"longest {duration_range(probe.longest)}, {limit}"
        text = f"failed for {duration_range(probe.failed)} ({limit})"
        parts.append(text if probe.recovered else f"{text} and did not recover")
    if probe.why_unknown:
        parts.append(f"could not run for {probe.unknown:.1f} s")
    return f"{probe.name} {' and '.join(parts) or 'never failed'}"


def describe_probes(probes: Sequence[ProbeResult]) -> tuple[str, Verdict]:
    """Return a one-line summary of the health probes, and the worst verdict among them.

    If ``probes`` holds results of the same probe from several drills, the worst one is described.
    """

    def worst_first(probe: ProbeResult) -> tuple[int, float, float]:
        failed = probe.longest.hi if probe.longest else 0.0
        return _ORDER.index(probe_verdict(probe)), -failed, -probe.unknown

    worst: dict[str, ProbeResult] = {}
    for probe in sorted(probes, key=worst_first):
        worst.setdefault(probe.name, probe)
    return "; ".join(map(describe_probe, worst.values())), Verdict.worst(map(probe_verdict, probes))
