"""Compares the audits before and after a drill, and relates violations to known defects."""

from __future__ import annotations

from typing import TYPE_CHECKING, Self

from msgspec.structs import replace

from raftfleet.analysis.feature_results import FeatureResult

from .events import DefectSuspected, RolesAudited

if TYPE_CHECKING:
    from collections.abc import Iterator

    from raftfleet.analysis.drill import DrillFacts
    from raftfleet.journal.audit import AuditFinding

__all__ = ["DrillAudit", "new_findings"]


class DrillAudit(FeatureResult, frozen=True):
    """The audits of one drill in order, and the known defects that it can trigger."""

    audits: tuple[RolesAudited, ...] = ()
    defects: tuple[DefectSuspected, ...] = ()

    @classmethod
    def of(cls, drill: DrillFacts) -> Self:
        """Read the result from the events of one drill."""
        return cls(tuple(drill.of(RolesAudited)), tuple(drill.of(DefectSuspected)))

    def probable_cause(self, check: str) -> str:
        """Name the known defects of the running version that show as a violation of this check."""
        return "; ".join(
            f"this is probably the known defect {defect.reference} of version {defect.version} "
            f"({defect.symptom}): {defect.remedy}"
            for defect in self.defects
            if check in defect.checks
        )


def new_findings(before: RolesAudited, after: RolesAudited) -> Iterator[AuditFinding]:
    """Yield the findings that did not exist before, each with only its new items.

    A finding that has only moved to another node, together with a role, is not new.
    """
    earlier = {finding.rule: finding.items for finding in before.findings}
    for finding in after.findings:
        items = tuple(item for item in finding.items if item not in earlier.get(finding.rule, ()))
        if items or finding.rule not in earlier:
            yield replace(finding, items=items)
