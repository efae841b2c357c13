"""`no-new-findings`: a drill causes no new finding of the audit rules that depend on roles.

An example is WAL archiving that stopped with a promotion. A finding that existed before the drill
does not count. The check applies to every drill, whether or not it is listed under `expects:`.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from raftfleet.checks.finding import Check, Finding, Severity

from .result import DrillAudit, new_findings

if TYPE_CHECKING:
    from collections.abc import Iterator

    from raftfleet.analysis.drill import DrillFacts

__all__ = ["NO_NEW_FINDINGS"]

_NAME: Final = "no-new-findings"


def _judge(window: DrillFacts) -> Iterator[Finding]:
    audits = {audit.after: audit for audit in window.result(DrillAudit).audits}
    before, after = audits.get(False), audits.get(True)
    if not (before and after):
        return
    for finding in new_findings(before, after):
        severity, origin = Severity.VIOLATION, "is new after the drill"
        if finding.rule in before.unchecked:
            severity, origin = Severity.WARNING, "could not be checked before the drill"
        text = (
            f"the finding {finding.rule} on {', '.join(finding.nodes)} {origin}: "
            f"{'; '.join(finding.observations)}. Effect: {finding.consequence}"
        )
        yield Finding(_NAME, severity, text, t=after.t, stated=True, hint=finding.short_fix)
    for rule, reason in after.unchecked.items():
        if rule not in before.unchecked:
            text = f"the audit rule {rule} could not be checked after the drill: {reason}"
            yield Finding(_NAME, Severity.WARNING, text)


NO_NEW_FINDINGS = Check(_NAME, _judge, hint="run `raftfleet audit` for the current findings")
