"""Keeps the last drill of a run from passing if it leaves the cluster unhealthy."""

import math
from collections.abc import Iterator, Sequence

from raftfleet.domain.claims import Violated
from raftfleet.domain.cluster.agreement import disagreement
from raftfleet.domain.cluster.takeover import no_failover
from raftfleet.judge.checks.finding import Finding, Severity
lazy from raftfleet.judge.analysis.drill import DrillFacts
lazy from raftfleet.judge.analysis.final_state import FinalState

from .verdicts import Verdict

__all__ = ["health_findings"]

_HINT = "run `raftfleet status`, and repair the cluster if it still shows that problem"


def health_findings(
    window: DrillFacts, final: FinalState, findings: Sequence[Finding]
) -> Iterator[Finding]:
    """Yield a finding if the other ``findings`` would let a drill pass beside an unhealthy cluster.

    A problem that only the last status shows can be brief, so it makes the drill inconclusive.
    """
    would_pass = Verdict.of(findings) is Verdict.PASS and not window.cut
    if not (would_pass and isinstance(final.health, Violated)):
        return
    problem, state = final.health.problem, window.after
    statuses = (s for group in state.fixed_groups for s in state.views(group).values())
    has_alarm = any(problem.endswith(alarm) for status in statuses for alarm in status.alarms)
    check = "no-alarms" if has_alarm else "converges"
    accepted = {*window.drill.disables, *(f.check for f in findings if f.known_defect)}
    # The checks of an observation decide which nodes its procedure is allowed to leave down.
    is_planned = final.is_observed_only or {*final.down} <= {*final.stopped, *final.removed}
    if check in accepted or (final.down and is_planned):
        return
    never_failed_over = no_failover(window.before) and no_failover(state)
    is_lasting = final.down or final.has_diverged or has_alarm or never_failed_over
    if not is_lasting and disagreement(state, settles=math.inf):
        return  # the drill does not expect `converges`, so the wait after its clean-up decides
    text = f"the cluster is not healthy after the drill: {problem}"
    severity = Severity.VIOLATION if is_lasting else Severity.GAP
    yield Finding(check, severity, text, t=window.end, stated=True, hint=_HINT)
