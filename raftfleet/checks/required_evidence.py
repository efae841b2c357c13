"""The minimum evidence that a drill needs for a pass."""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from raftfleet.analysis.drill import DrillFacts

__all__ = ["required_evidence"]


def required_evidence(window: DrillFacts) -> dict[str, int]:
    """Return the minimum for each counter of `EVIDENCE` that has one."""
    return dict(window.drill.evidence)
