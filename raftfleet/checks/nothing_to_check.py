"""Make a drill inconclusive if it lists a check that had nothing to examine.

Some checks depend on optional settings or tasks, such as health probes or a switchover. They report
nothing if those are absent, which must not count as a pass for a drill that relies on them.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from .all_checks import CHECKS
from .finding import Finding, Severity

if TYPE_CHECKING:
    from collections.abc import Iterator

    from raftfleet.analysis.drill import DrillFacts

__all__ = ["nothing_to_check"]


def nothing_to_check(window: DrillFacts) -> Iterator[Finding]:
    """Yield a finding for each check that a drill lists, but that had nothing to examine."""
    if window.cut:  # the drill is inconclusive already, and may not have reached the task
        return
    drill = window.drill
    for check, definition in CHECKS.items():
        needed = definition.needs
        if needed is None or check not in (*drill.expects, *drill.forbids):
            continue
        if not (drill.evidence.get(needed.evidence) or needed.present(window)):
            key = "expects" if check in drill.expects else "forbids"
            text = f"the check `{check}` had nothing to examine, because {needed.problem}"
            hint = f"{needed.action}, or remove `{check}` from `{key}:`"
            yield Finding(check, Severity.GAP, text, stated=True, hint=hint)
