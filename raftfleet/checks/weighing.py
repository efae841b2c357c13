"""Run checks on a drill, and decide which severity their findings have in the verdict."""

from __future__ import annotations

from typing import TYPE_CHECKING

from msgspec.structs import replace

from raftfleet.journal.events import WritesSkipped

from .all_checks import CHECKS, OF_OWN_ACTIONS
from .damaged_journal import discounted_for_damage
from .evidence import NEEDS, inapplicable
from .finding import Finding, Severity
from .known_defects import with_known_defects
from .missing_evidence import HINT_VERSION
from .unconfirmed_faults import discounted_for_unconfirmed_faults

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from raftfleet.analysis.drill import DrillFacts
    from raftfleet.journal.events import DrillStarted

    from .finding import Check

__all__ = ["enforced_checks", "run_checks", "untested_checks"]


def enforced_checks(window: DrillFacts) -> tuple[str, ...]:
    """Return the names of the checks whose violations fail a drill."""
    return tuple(dict.fromkeys((*window.drill.expects, *window.drill.forbids)))


def untested_checks(window: DrillFacts) -> dict[str, str]:
    """Return the reason for each check that is switched off, or whose writes were impossible."""
    reasons = {
        name: skipped.reason
        for skipped in window.of(WritesSkipped)
        for name in enforced_checks(window)
        if NEEDS.get(name) == "writes"
    }
    return reasons | dict.fromkeys(window.drill.disables, "switched off by the drill")


def run_checks(window: DrillFacts, checks: Iterable[Check]) -> tuple[Finding, ...]:
    """Return the findings of these checks, with the severity that they have in the verdict."""
    findings = tuple(discounted_for_damage(window, _checked(window, checks)))
    findings = tuple(discounted_for_unconfirmed_faults(window, findings))
    return tuple(with_known_defects(window.drill, findings))


def _checked(window: DrillFacts, checks: Iterable[Check]) -> Iterator[Finding]:
    """Run all applicable checks on a drill, and adjust their findings to the drill's settings.

    Under `forbids:`, a check's warnings become violations. If a check is under neither `expects:`
    nor `forbids:`, its violations become warnings, unless they are marked
    `Finding.stated`, as those of the user's limits are.
    """
    drill = window.drill
    for name in drill.expects:
        if name not in CHECKS:
            text = f"this version of raftfleet has no check {name}, which the drill lists under `expects:`"
            yield Finding(name, Severity.GAP, text, hint=HINT_VERSION)
    for check in checks:
        if inapplicable(check.name, window.cluster) or (
            not drill.run_kind.records_changes and check.name in OF_OWN_ACTIONS
        ):
            continue
        for finding in check.findings(window):
            yield from _weighed(window.drill, check, finding)


def _weighed(drill: DrillStarted, check: Check, finding: Finding) -> Iterator[Finding]:
    gap_hint = check.gap_hint if finding.severity is Severity.GAP else ""
    finding = replace(finding, hint=finding.hint or gap_hint or check.hint)
    expected = finding.stated or check.name in {*drill.expects, *drill.forbids}
    if check.name in drill.forbids and finding.severity is Severity.WARNING:
        yield replace(finding, severity=Severity.VIOLATION)
    elif expected or finding.severity is Severity.WARNING:
        yield finding
    elif finding.severity is Severity.VIOLATION:
        text = f"{finding.message} (this drill does not list {finding.check} under `expects:`)"
        yield replace(finding, severity=Severity.WARNING, message=text)
