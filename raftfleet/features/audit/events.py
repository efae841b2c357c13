"""The journal events of the audit around a drill."""

from __future__ import annotations

from raftfleet.journal.audit import AuditFinding
from raftfleet.journal.events import Event

__all__ = ["DefectSuspected", "RolesAudited"]


class RolesAudited(Event, frozen=True, kw_only=True, tag="audit.roles"):
    """The rules with `after_drill` were evaluated, before a drill's faults or ``after`` them.

    ``unchecked`` has the reason for each rule that could not be evaluated on every node.
    """

    after: bool
    findings: tuple[AuditFinding, ...]
    unchecked: dict[str, str]


class DefectSuspected(Event, frozen=True, kw_only=True, tag="audit.defect"):
    """The running ``version`` has a known defect that this drill's faults can trigger.

    The defect shows as a violation of one of ``checks``.
    """

    reference: str
    symptom: str
    version: str
    remedy: str
    checks: tuple[str, ...]
