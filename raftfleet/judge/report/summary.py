"""The detailed terminal report: all measurements and findings of each drill."""

from collections.abc import Callable, Sequence
from functools import partial
lazy from pathlib import Path

from raftfleet.domain.claims import unknowns
from raftfleet.domain.drill_names import listed_name
from raftfleet.domain.values import Interval
from raftfleet.judge.analysis.exits import describe_status
from raftfleet.judge.checks.finding import count_of
from raftfleet.judge.verdict import (
    DrillJudgement,
    Exit,
    Failover,
    Finding,
    Judgement,
    Outage,
    Outcome,
    Severity,
    Timeline,
    Verdict,
)
from raftfleet.judge.verdict.accepted import accepted_until
from raftfleet.judge.verdict.drill_outcomes import offered_entries
from raftfleet.shipped import shipped
from raftfleet.util.reasons import Cause
from raftfleet.util.redaction import one_line
from raftfleet.util.suggestions import program, run_argument, runnable, shell_words
lazy from raftfleet.journal import Journal
lazy from raftfleet.judge.verdict.summary import DrillSummary

from .feature_report import feature_reports, time_origin
from .finding_labels import check_tag
from .many_failovers import describe_dynamic, notable
from .scope_text import scope_text
from .summary_footer import show_closing
from .terminal import Terminal
from .text import aligned, duration_range, seconds
from .unknown_claims import by_reason, describe_unknowns
from .verdict_cluster import cluster_rows
from .verdict_lines import format_verdict

__all__ = ["show_judgement"]

_COLOURS = {
    Verdict.PASS: "bold green",
    Verdict.INCONCLUSIVE: "bold yellow",
    Verdict.FAIL: "bold red",
}
_HEADINGS = {
    Severity.VIOLATION: ("violations", "red"),
    Severity.GAP: ("missing evidence", "yellow"),
    Severity.WARNING: ("warnings", "yellow"),
    Severity.NOTE: ("notes", "dim"),
}
_MOST = 8


def show_judgement(
    judgement: Judgement,
    journal: Journal,
    folder: Path | None,
    terminal: Terminal | None = None,
) -> None:
    """Print each drill's verdict, measurements and findings, followed by the run directory."""
    out = terminal or Terminal()
    summary = judgement.summary
    complete = partial(runnable, argv=summary.argv, run=run_argument(folder, summary.argv))
    for drill, answers in zip(judgement.drills, summary.drills, strict=True):
        _show_drill(out, drill, answers, complete)
        if not accepted_until(drill, journal):
            _show_entries(out, drill)
    out.line()
    if judgement.findings:
        _show_findings(out, judgement.findings, complete)
    for recommendation in judgement.recommendations:
        out.line(f"recommended: {one_line(recommendation.change)}", "bold")
        for label, text in recommendation.details:
            out.line(f"  {label}: {one_line(text)}")
    if judgement.has_verdict:
        out.line(f"verdict: {format_verdict(summary.whole)}", _COLOURS[judgement.verdict])
        for row in (row for row in cluster_rows(summary.final) if row.urgent):
            out.line(f"final state: {row.text}", _COLOURS[row.verdict])
    if judgement.drills:
        out.line(f"measured {scope_text(judgement.features.scope)}")
        if summary.argv:
            out.line(f"command: {program()} {one_line(' '.join(shell_words(summary.argv[1:])))}")
    show_closing(out, journal, folder)


def _show_drill(
    out: Terminal, drill: DrillJudgement, answers: DrillSummary, complete: Callable[[str], str]
) -> None:
    out.line()
    head = f"DRILL [{one_line(listed_name(drill.drill))}] {drill.end - drill.start:.1f} s: "
    out.line(f"{head}{format_verdict(answers)}", _COLOURS[drill.verdict])
    never_began = [
        finding for finding in drill.findings if Cause.NO_STEADY_STATE in finding.abort_causes
    ]
    if never_began:  # all other missing evidence is a consequence of this
        _show_findings(out, never_began, complete)
        return
    findings = drill.findings
    _show_findings(out, [f for f in findings if f.severity is Severity.VIOLATION], complete)
    _show_failovers(out, drill.failovers)
    _show_timelines(out, drill.timelines)
    _show_exits(out, drill.exits)
    if not drill.features.scope.messaging.only_messages:
        _show_outages(out, drill)
    for report in feature_reports():
        for line in report.details(drill):
            out.line(f"  {line}")
    _show_findings(out, [f for f in findings if f.severity is not Severity.VIOLATION], complete)
    for claims in by_reason(unknowns(drill.claims)):
        out.line(f"  {describe_unknowns(claims)}", "dim" if claims[0].minor else "yellow")
    out.line(f"  evidence: {_evidence(drill)}", "dim")


def _show_entries(out: Terminal, drill: DrillJudgement) -> None:
    # `validate` rejects an entry for a user's playbook that it does not run.
    if (shipped("playbooks") / f"{drill.drill}.yml").is_file():
        violated = (finding.check for finding in drill.of(Severity.VIOLATION))
        if entries := offered_entries(listed_name(drill.drill), violated, drill.ended_at):
            out.line("  to accept this in `validate` and in alerts, add to `accepted_failures`:")
        for entry in entries:
            out.line(f"    - {entry}")


def _show_failovers(out: Terminal, failovers: Sequence[Failover]) -> None:
    measured = [f for f in failovers if f.outcome in {Outcome.ELECTED, Outcome.CENSORED}]
    if not measured:
        return
    head = ("group", "leader", "term", "elected after", "agreed after", "expected", "cause")
    rows = [head, *(_failover_row(failover) for failover in notable(measured))]
    out.line("  failovers")
    for row, line in zip(rows, aligned(rows), strict=True):
        out.line(f"    {line}", "dim" if row is head else "")
    if len(rows) <= len(measured):
        out.line(f"    dynamic Raft groups (all are in summary.json): {describe_dynamic(measured)}")


def _failover_row(failover: Failover) -> tuple[str, ...]:
    new_term = "?" if failover.new_term is None else str(failover.new_term)
    expected = seconds(failover.predicted)
    return (
        failover.group,
        f"{failover.victim} -> {failover.new_leader or '?'}",
        f"{failover.old_term} -> {new_term}",
        seconds(failover.elected),
        seconds(failover.agreed),
        f"{expected} {failover.versus_expected}".rstrip(),
        f"{failover.cause} (timed from {failover.counts_from})",
    )


def _show_timelines(out: Terminal, timelines: Sequence[Timeline]) -> None:
    """Print the stages of each failover, in seconds since the old leader was lost."""
    moved = [
        timeline for timeline in timelines if any(group.new_leader for group in timeline.groups)
    ]
    if not moved:
        return
    head = (
        "old leader", "signal", "last write", "higher term", "elected", "agreed",
        "first write", "on all nodes", "restarted", "caught up",
    )  # fmt: skip
    rows = [head, *(_timeline_row(timeline) for timeline in moved[:_MOST])]
    out.line("  timeline, in seconds since the leader was lost")
    for row, line in zip(rows, aligned(rows), strict=True):
        out.line(f"    {line}", "dim" if row is head else "")
    if len(moved) > _MOST:
        out.line(f"    and {len(moved) - _MOST} more in summary.json")


def _timeline_row(timeline: Timeline) -> tuple[str, ...]:
    gone = timeline.gone

    def since(*moments: Interval | None, last: bool = True) -> str:
        known = [moment for moment in moments if moment is not None]
        if not known or (last and len(known) < len(moments)):
            return "?"
        pick = max if last else min
        at = Interval(pick(moment.lo for moment in known), pick(moment.hi for moment in known))
        if at.imprecise or gone.imprecise:
            return f"{at.lo - gone.hi:+.2f}..{at.hi - gone.lo:+.2f}"
        return f"{at.hi - gone.middle:+.2f}"

    def acknowledged(write: Interval | None) -> Interval | None:
        return write and Interval(write.hi, write.hi)

    firsts = [acknowledged(write) for write in timeline.first_writes.values()]
    return (
        f"{timeline.victim} ({timeline.cause})",
        since(timeline.signalled),
        since(acknowledged(timeline.last_write)),
        since(*(group.raised for group in timeline.groups), last=False),
        since(*(group.elected for group in timeline.groups)),
        since(*(group.agreed for group in timeline.groups)),
        since(*firsts, last=False),
        since(*firsts),
        since(timeline.started),
        since(timeline.caught_up),
    )


def _show_exits(out: Terminal, exits: Sequence[Exit]) -> None:
    if not exits:
        return
    head = ("node", "class", "latency", "signal sent", "exited with")
    rows = [head, *(_exit_row(exit_) for exit_ in exits)]
    out.line("  exits")
    for row, line in zip(rows, aligned(rows), strict=True):
        out.line(f"    {line}", "dim" if row is head else "")


def _exit_row(exit_: Exit) -> tuple[str, ...]:
    return (
        exit_.node,
        f"{exit_.kind}{' (late)' if exit_.late else ''}",
        seconds(exit_.latency),
        f"SIG{exit_.signal}" if exit_.signal else "none",
        describe_status(exit_.status),
    )


def _show_outages(out: Terminal, drill: DrillJudgement) -> None:
    if not drill.outages:
        return
    longest = sorted(drill.outages, key=lambda outage: -outage.seconds)[:_MOST]
    head = ("writes through", "began after", "outage", "not acknowledged", "attributed to")
    rows = [head, *(_outage_row(outage, time_origin(drill)) for outage in longest)]
    out.line("  outages")
    for row, line in zip(rows, aligned(rows), strict=True):
        out.line(f"    {line}", "dim" if row is head else "")
    if len(drill.outages) > len(longest):
        out.line(f"    and {len(drill.outages) - len(longest)} shorter ones in summary.json")


def _outage_row(outage: Outage, start: float) -> tuple[str, ...]:
    return (
        outage.via or "any node",
        f"{outage.start - start:.2f} s",
        duration_range(outage.bounds, digits=2),
        str(outage.failed),
        outage.cause or ("an observation gap" if outage.gaps else "no injected fault"),
    )


def _show_findings(
    out: Terminal, findings: Sequence[Finding], complete: Callable[[str], str]
) -> None:
    for severity, (heading, colour) in _HEADINGS.items():
        shown = [finding for finding in findings if finding.severity is severity]
        if not shown:
            continue
        out.line(f"  {heading}", colour)
        reported: set[str] = set()
        kept = sorted(shown, key=lambda finding: finding.is_repeat)[:_MOST]
        for finding in filter(kept.__contains__, shown):
            label = "  effect: " * finding.is_effect
            out.line(f"    {label}{one_line(finding.message)} {check_tag(finding)}", colour)
            hint = "" if severity is Severity.NOTE else finding.hint
            if hint and hint not in reported:
                reported.add(hint)
                out.line(f"      next: {complete(hint)}", "dim")
        if len(shown) > _MOST:
            out.line(f"    and {len(shown) - _MOST} more in summary.json", colour)


def _evidence(drill: DrillJudgement) -> str:
    counts = dict(drill.evidence)
    wanted = [
        f"{name} {counts.get(name, 0)} (minimum {need})" for name, need in drill.needed.items()
    ]
    happened = [
        f"{name} {count}"
        for name, count in counts.items()
        if count and name not in drill.needed and name not in _COVERAGE
    ]
    read = [f"data read from {counts.get('nodes_read', 0)} nodes"]
    if drill.features.scope.messaging.only_messages:
        read = []
    return ", ".join([*wanted, *happened, *_coverage(counts), *read])


_COVERAGE = (
    "nodes_seen",
    "groups_seen",
    "polls",
    "missed_polls",
    "log_lines",
    "nodes_read",
    "watched_percent",
    "acknowledged_before",
    "acknowledged_during",
    "acknowledged_after",
)


def _coverage(counts: dict[str, int]) -> list[str]:
    polls, missed = counts.get("polls", 0), counts.get("missed_polls", 0)
    return [
        f"{count_of(counts.get('nodes_seen', 0), 'node')} and {count_of(counts.get('groups_seen', 0), 'Raft group')} observed",
        f"{polls} polls ({missed} without a response)",
        f"{counts.get('log_lines', 0)} log lines",
    ]
