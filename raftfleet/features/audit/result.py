"""Relates violations to known defects, and names the risks that the audit could not rule out."""

from __future__ import annotations

from typing import TYPE_CHECKING, Self

from raftfleet.analysis.feature_results import FeatureResult
from raftfleet.claims import Unknown
from raftfleet.journal.dynamic_groups import some_of

from .events import DefectSuspected, RisksUnchecked

if TYPE_CHECKING:
    from raftfleet.analysis.drill import DrillFacts

__all__ = ["DrillAudit"]


class DrillAudit(FeatureResult, frozen=True):
    """The known defects that a drill can trigger, and the rules that were unchecked before it."""

    defects: tuple[DefectSuspected, ...] = ()
    unchecked: tuple[RisksUnchecked, ...] = ()

    @classmethod
    def of(cls, drill: DrillFacts) -> Self:
        """Read the result from the events of one drill."""
        return cls(tuple(drill.of(DefectSuspected)), tuple(drill.of(RisksUnchecked)))

    @property
    def claims(self) -> list[Unknown]:
        """One unknown claim for each cluster whose audit before the drill was incomplete."""
        return [*map(_claim, self.unchecked)]

    def probable_cause(self, check: str) -> str:
        """Name the known defects of the running version that show as a violation of this check."""
        defects = "; or ".join(
            f"{defect.reference} ({defect.remedy}): {defect.symptom}"
            for defect in self.defects
            if check in defect.checks
        )
        return defects and f"this is probably the known defect {defects}"


def _claim(event: RisksUnchecked) -> Unknown:
    place = f" of the cluster {event.cluster}" if event.cluster else ""
    subject = f"audit rule{'s' * (len(event.rules) > 1)} {some_of([*event.rules])}{place}"
    reason, *others = dict.fromkeys(event.rules.values())
    return Unknown(subject, reason + "; `raftfleet audit` lists more reasons" * bool(others))
