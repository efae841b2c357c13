"""Make a drill inconclusive, instead of failed, if a damaged journal could explain its findings."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from msgspec.structs import replace

from .finding import Finding, Severity

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from raftfleet.analysis.window import Window

__all__ = ["HINT_COPY", "discounted_for_damage"]

HINT_COPY: Final = "copy the whole run directory again from the machine that ran the drill"

_PROVEN_WHEN_SEEN: Final = frozenset({"applied-within-log", "no-alarms", "one-leader-per-term"})
"""The checks whose findings stay valid if the journal is damaged only after the finding.

All other checks also depend on later events, such as a node becoming ready, the result of a write,
or a collected log.
"""


def discounted_for_damage(window: Window, findings: Iterable[Finding]) -> Iterator[Finding]:
    """Yield a drill's findings, downgrading those that missing journal events could have caused.

    Each affected violation or warning becomes a finding that makes the drill inconclusive.
    """
    for finding in findings:
        if finding.severity in {Severity.VIOLATION, Severity.WARNING} and _in_doubt(
            window, finding
        ):
            yield replace(
                finding,
                severity=Severity.GAP,
                message=f"unconfirmed, because the journal is missing events: {finding.message}",
                hint=HINT_COPY,
            )
        else:
            yield finding


def _in_doubt(window: Window, finding: Finding) -> bool:
    if finding.check in _PROVEN_WHEN_SEEN and finding.t is not None:
        return any(hole.lo <= finding.t for hole in window.holes)
    return bool(window.holes)
