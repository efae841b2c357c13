"""The texts that all report formats of a validation share."""

import math
from collections.abc import Iterator, Mapping
from typing import Final

from raftfleet.domain.drill_names import listed_name
from raftfleet.domain.limits import LOST_WRITES
from raftfleet.domain.values import Interval
from raftfleet.journal.history_events import REGRESSION_CHECK
from raftfleet.judge.analysis.scope import MessagingScope, Scope, combined_scope
from raftfleet.judge.checks.finding import count_of
from raftfleet.judge.report.scope_text import scope_text
from raftfleet.judge.report.text import duration_range, precise_range
from raftfleet.judge.verdict import Severity, Verdict
lazy from raftfleet.domain.audit import AuditFinding
lazy from raftfleet.domain.recommendations import Recommendation

from .baseline import NOT_COMPARED, REGRESSED
from .outcomes import (
    AttemptResult,
    Change,
    ClusterResult,
    DrillResult,
    Objective,
    Outcome,
    Result,
    tally,
)

__all__ = [
    "already_complete",
    "assistance",
    "audit_findings",
    "baseline_text",
    "cells",
    "change_text",
    "cluster_title",
    "cluster_verdict",
    "duration",
    "figures",
    "headline",
    "limit_text",
    "objective_text",
    "omitted_drills",
    "opt_in_lines",
    "recommendations",
    "regressed_drills",
    "regressions",
    "remarks",
    "scope",
]

_LIMIT_NAMES: Final = {
    "failover": "failover",
    "outage": "outage (RTO)",
    "exit": "exit latency",
    "latency": "p99 latency",
    "data_loss": "data loss (RPO)",
    "data_loss_writes": "data loss",
    "time_to_redundancy": "time to full redundancy",
    "time_to_detection": "time to detection",
}
"""The name under which each limit is shown."""


def duration(seconds: float) -> str:
    """Format an approximate duration, such as "40 s" or "2 min 10 s"."""
    minutes, rest = divmod(round(seconds), 60)
    return (
        f"{minutes} min {rest} s"
        if minutes and rest
        else f"{minutes} min"
        if minutes
        else f"{rest} s"
    )


def cells(attempt: AttemptResult | None) -> dict[str, str]:
    """Return a run's results as in the drill's own table, by column name."""
    empty = dict.fromkeys(("failover", "outage", "lost", "exits"), "-" if attempt else "")
    return empty | attempt.cells if attempt else empty


def figures(attempt: AttemptResult | None) -> list[str]:
    """Return a run's slowest failover, longest outage, data loss and slowest exit."""
    return [*cells(attempt).values()][:4]


def headline(result: Result) -> str:
    """Summarise a validation in one line, without its verdict."""
    count = len(result.clusters)
    text = f"drills on {count} cluster{'s' * (count != 1)}: {tally(result.clusters) or 'none'}"
    if result.running:
        text = f"the validation is STILL IN PROGRESS. {text}"
    if result.already_complete:
        text = f"{already_complete(result)}. {text}"
    audits = [cluster.audit for cluster in result.clusters if cluster.audit]
    if critical := sum(finding.fails for audit in audits for finding in audit.findings):
        text += f"; {critical} critical finding{'s' * (critical != 1)}"
    if regressed := len(regressed_drills(result)):
        text += f"; {regressed} regressed"
    untested = dict.fromkeys(name for each in result.clusters for name in _messaging(each).untested)
    return f"{text}; message delivery not tested with {', '.join(untested)}" if untested else text


def already_complete(result: Result) -> str:
    """State that `--continue` has tested nothing."""
    return f"nothing was run: {result.name} was already complete, and this is its earlier result"


def regressed_drills(result: Result) -> set[tuple[str, str]]:
    """Return each (cluster, drill) that is worse than in the baseline, or slower than in the history."""
    drills = ((cluster.name, drill) for cluster in result.clusters for drill in cluster.drills)
    slower = {(cluster, drill.drill) for cluster, drill in drills if regressions(drill)}
    return slower | {(c.cluster, c.drill) for c in result.changes if c.kind == REGRESSED}


def _messaging(cluster: ClusterResult) -> MessagingScope:
    return combined_scope(drill.final.messaging for drill in cluster.drills if drill.final)


def limit_text(name: str, limit: float) -> str:
    """Describe a user's limit, as in "failover at most 10 s"."""
    amount = count_of(int(limit), "write") if name == LOST_WRITES else f"{limit:g} s"
    return f"{_LIMIT_NAMES[name]} at most {amount}"


def objective_text(objective: Objective) -> str:
    """Describe a user's limit, such as `max_failover`, whether it was met, and the worst measurement."""
    text = limit_text(objective.name, objective.limit)
    if objective.worst is None:
        return f"{text}: not measured"
    if objective.untested and objective.status != "missed":
        return f"{text}: not tested with a fault of the {' or the '.join(objective.untested)}"
    if objective.worst == (0, 0) and objective.status == "met":
        return f"{text}: met"
    if objective.worst == (0, None):
        return f"{text}: {objective.status} in {listed_name(objective.drill)}"
    low, high = objective.worst
    bounds = Interval(low, math.inf if high is None else high)
    worst = duration_range(bounds, 3 if objective.name == "latency" else 1)
    if objective.name == "exit":
        worst = precise_range(bounds)
    if objective.name == LOST_WRITES:
        worst = f"{low:.0f} lost"
    where = " on the nodes" * (objective.only_on_nodes and objective.status == "met")
    worst += " (not counting the time without a quorum)" * objective.excludes_time
    return f"{text}: {objective.status}{where}, {worst} in {listed_name(objective.drill)}"


def shared_caveats(cluster: ClusterResult) -> list[tuple[str, str]]:
    """Return the `remarks` that apply to all of several drills, such as an untested client."""
    caveats = [drill.final.caveats for drill in cluster.drills if drill.final]
    if len(caveats) < 2:
        return []
    return [caveat for caveat in caveats[0] if all(caveat in others for others in caveats)]


def remarks(drill: DrillResult) -> Iterator[tuple[str, str]]:
    """Yield the (label, text) notes that reports show with a drill's result.

    Examples are the reason for a failure, the outcome of an earlier attempt, and warnings.
    """
    for attempt in drill.completed[:-1]:
        yield "first attempt", f"{attempt.outcome}: {attempt.reason}"
    if drill.outcome in {Outcome.FAILED, Outcome.INCONCLUSIVE}:
        yield "refused" if drill.refused else str(drill.outcome), drill.reason
        problems = drill.final.problems if drill.final else ()
        yield from (("log", problem.message) for problem in problems if problem.explains)
        if drill.hint and not drill.accepted:
            yield "next", drill.hint
    if drill.outcome is Outcome.FAILED:
        for severity, label in ((Severity.VIOLATION, "failed"), (Severity.GAP, "inconclusive")):
            messages = _first_per_check(drill, severity)
            yield from ((f"also {label}", text) for text in messages if text != drill.reason)
    yield from drill.final.caveats if drill.final else ()
    yield from (("regression", text) for text in regressions(drill))
    if drill.offered:
        yield "or accept", f"add to `accepted_failures`: {' and '.join(drill.offered)}"
    for entry in drill.accepted:
        yield "accepted", f"until {entry.expires}: {entry.reason}"
    if drill.note:
        yield "note", drill.note
    if drill.outcome is Outcome.PASSED:
        yield from (("warning", message) for message in _first_per_check(drill, Severity.WARNING))


def omitted_drills(cluster: ClusterResult) -> dict[tuple[Outcome, str], list[str]]:
    """Return the names of the drills that did not run, by outcome and reason.

    Drills that can never apply are left out, unless they may explain a problem of the cluster.
    """
    names: dict[tuple[Outcome, str], list[str]] = {}
    for drill in cluster.drills:
        is_relevant = cluster.problem or not drill.irrelevant
        if is_relevant and not drill.final and drill.reason != cluster.problem:
            names.setdefault((drill.outcome, drill.reason), []).append(drill.name)
    return names


def regressions(drill: DrillResult) -> list[str]:
    """Describe the drill's open regressions, unless they are already reported as its failure."""
    return [
        problem.message
        for problem in (drill.final.problems if drill.final else ())
        if problem.check == REGRESSION_CHECK and problem.severity is Severity.WARNING
    ]


def _first_per_check(drill: DrillResult, severity: Severity) -> list[str]:
    """Return each check's first message of this severity in the drill's final attempt."""
    messages: dict[str, str] = {}
    for problem in drill.final.problems if drill.final else ():
        is_new = not problem.is_repeat and problem.message not in regressions(drill)
        if problem.severity is severity and is_new:
            messages.setdefault(problem.check, problem.message)
    return list(messages.values())


def recommendations(cluster: ClusterResult) -> list[Recommendation]:
    """Return the recommendations to show. The audit reports those that no drill has measured."""
    return [advice for advice in cluster.recommendations if advice.drill or not cluster.audit]


def audit_findings(cluster: ClusterResult) -> list[AuditFinding]:
    """Return the findings to show. A warning is omitted if a drill's recommendation replaces it."""
    measured = {advice.name for advice in recommendations(cluster)}
    findings = cluster.audit.findings if cluster.audit else ()
    return [f for f in findings if f.critical or f.accepted or f.rule not in measured]


def cluster_title(name: str, product: str) -> str:
    """Return a cluster's name with its product, or only the product if the cluster is named after it."""
    return product if name in product.split() else f"{name} ({product})"


def cluster_verdict(cluster: ClusterResult) -> str:
    """Return a cluster's verdict for reports, or "NOT DRILLED" if it passes without any drill.

    That is the case for Sentinels, which hold no data and need no drill of their own.
    """
    if cluster.verdict is Verdict.PASS and not any(drill.final for drill in cluster.drills):
        return "NOT DRILLED"
    return cluster.verdict.upper()


def scope(cluster: ClusterResult) -> str:
    """Return a phrase for reports that states where a cluster's outages and losses were measured.

    They can be measured directly on the nodes, through client endpoints or with messaging clients.
    Returns "" if no drill reached a verdict.
    """
    attempts = [drill.final for drill in cluster.drills if drill.final]
    endpoints = dict.fromkeys(name for attempt in attempts for name in attempt.endpoints)
    standard = next(filter(None, (attempt.standard_client for attempt in attempts)), "")
    has_application = any(attempt.has_application for attempt in attempts)
    clients = Scope(
        tuple(endpoints), _messaging(cluster), standard=standard, has_application=has_application
    )
    return f"measured {scope_text(clients)}" if attempts else ""


def not_faulted(cluster: ClusterResult) -> str:
    """Return a line that names the roles which a cluster's drills did not target, or ""."""
    roles = cluster.roles_not_faulted if any(drill.final for drill in cluster.drills) else ()
    return f"no drill targeted a {' or a '.join(roles)}" if roles else ""


def assistance(cluster: ClusterResult) -> str:
    """Return a line that names the drills in which raftfleet repaired the cluster itself, or ""."""
    assisted = {
        d.name: d.final.assistance for d in cluster.drills if d.final and d.final.assistance
    }
    if not assisted:
        return ""
    first, *others = sorted(assisted, key=lambda drill: -len(assisted[drill]))
    also = f"; it also assisted in {', '.join(others)}" if others else ""
    return f"assisted: in {first}, {assisted[first]}{also}"


def baseline_text(result: Result) -> str:
    """Return the baseline's name, followed by the conclusion unless a regression is listed."""
    kinds = {change.kind for change in result.changes}
    if REGRESSED in kinds:
        return result.baseline
    if not result.compared:
        return f"{result.baseline}: unknown, because no drill is conclusive in both"
    return f"{result.baseline}: no regressions{' in what was compared' * (NOT_COMPARED in kinds)}"


def change_text(change: Change) -> str:
    """Describe a difference from an earlier result (`--baseline`), as "CLUSTER DRILL: what changed"."""
    return f"{' '.join(filter(None, (change.cluster, listed_name(change.drill))))}: {change.text}"


def opt_in_lines(needs_opt_in: Mapping[str, tuple[str, ...]]) -> Iterator[str]:
    """Yield lines such as "--allow wipe-data adds DRILL", for the risky drills that were left out."""
    for missing in dict.fromkeys(needs_opt_in.values()):
        names = [name for name, needed in needs_opt_in.items() if needed == missing]
        yield f"--allow {','.join(missing)} adds {', '.join(names)}"
