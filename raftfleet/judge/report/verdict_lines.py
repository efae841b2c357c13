"""The `verdict:` line and the result lines below it, for terminal, Markdown and HTML reports."""

import math
from collections import Counter
from collections.abc import Iterator, Sequence

from raftfleet.domain.claims import Violated, unknowns
from raftfleet.domain.cluster.product_terms import is_whole_cluster
from raftfleet.domain.drill_names import listed_name
from raftfleet.domain.failover_causes import SWITCHOVER
from raftfleet.errors import ExitCode
from raftfleet.judge.analysis.contribution import LossKind
from raftfleet.judge.analysis.loss_origins import LossCause
from raftfleet.judge.analysis.operations import MAINTENANCE
from raftfleet.judge.checks.finding import count_of
from raftfleet.judge.verdict import Exit, ExitClass, Outcome, Severity, Verdict
from raftfleet.judge.verdict.request import ERRORS
from raftfleet.util.redaction import one_line
lazy from raftfleet.judge.verdict.summary import DrillSummary, VerdictSummary

from .feature_report import feature_reports
from .many_failovers import describe_groups
from .rows import Place, ResultRow, is_much_longer, outage_phrase, with_limit
from .scope_text import scope_text
from .text import duration_range, precise_range, seconds
from .unknown_claims import UNKNOWN, describe_unknowns
from .verdict_cluster import cluster_rows
from .verdict_limits import limit_rows
from .verdict_load import describe_write_rate
from .verdict_logs import analysis_rows
from .verdict_loss import loss_row

__all__ = [
    "caveat_rows",
    "expected_text",
    "format_verdict",
    "headline",
    "hidden_failover",
    "not_run_rows",
    "result_rows",
    "untimed_change",
]

_MOST_NODES = 5
"""The number of nodes whose exit latency the verdict lists."""
_EXITS = {
    ExitClass.GRACEFUL: "exited cleanly",
    ExitClass.SLOW: "was slow to exit",
    ExitClass.FORCED: "was terminated by its own watchdog",
    ExitClass.KILLED: "was killed before it could shut down",
    ExitClass.CRASHED: "crashed",
    ExitClass.NONE: "did not exit",
    ExitClass.UNKNOWN: "exited, but it is not known whether cleanly",
}


def format_verdict(drill: DrillSummary) -> str:
    """Return a drill's verdict as text, such as "FAIL" or "PASS, 3 writes lost as configured".

    "As configured" means that the cluster's settings, such as asynchronous replication, allow the
    loss. The count is the highest of any client, without the direct writes to a former leader.
    """
    text, counts = str(drill.verdict).upper(), dict[str, int]()
    stale = sum(o.count for o in drill.loss_origins if o.cause is not LossCause.UNREPLICATED)
    for loss in drill.losses:
        is_direct = drill.has_direct_writes and not loss.subject
        counts[loss.noun] = max(counts.get(loss.noun, 0), loss.count - stale * is_direct)
    losses = " and ".join(count_of(count, noun) for noun, count in counts.items() if count)
    if drill.verdict is Verdict.FAIL or not losses:
        return text
    is_allowed = all(loss.kind is LossKind.ALLOWED for loss in drill.losses if loss.count)
    return f"{text}, {losses} lost{' as configured' * is_allowed}"


def headline(summary: VerdictSummary) -> str:
    """Return the `verdict:` line: the verdict, the drills, the product and the duration."""
    whole, drills = summary.whole, summary.drills
    names = [drill.drill for drill in drills] + [drill.drill for drill in summary.not_run]
    what = one_line(listed_name(names[0])) if names else "no drill"
    if len(names) > 1:
        counts = Counter(drill.verdict for drill in drills)
        parts = [f"{counts[verdict]} {verdict}" for verdict in Verdict if counts[verdict]]
        parts += [f"{len(summary.not_run)} not run"] if summary.not_run else []
        what = f"{len(names)} drills ({', '.join(parts)})"
    on = f" on {one_line(summary.cluster)}" if summary.cluster else ""
    text = f"verdict: {format_verdict(whole)}  {what}{on}, {summary.waited or whole.seconds:.0f} s"
    if any(drill.refused for drill in summary.not_run):
        text += "; refused"
    elif summary.exit_code == ExitCode.UNREACHABLE and summary.diagnosis:
        text += f"; {summary.diagnosis}"
    elif summary.exit_code and summary.exit_code in ERRORS:
        text += f"; {ERRORS[summary.exit_code]}"
    return text


def result_rows(summary: VerdictSummary) -> list[ResultRow]:
    """Return the lines that follow `verdict:`, such as `failover`, `outage` and `lost`."""
    if summary.not_run and not summary.drills:
        return [*cluster_rows(summary.final), *not_run_rows(summary)]
    whole = summary.whole
    answers = [
        *_maintenance(whole),
        *(row._replace(place=Place.FAILOVER) for row in _failover(summary)),
        *_outage_rows(whole),
        _exit_row(whole),
        *(row for report in feature_reports() for row in report.rows(whole)),
        *_load(summary),
        loss_row(whole),
        *analysis_rows(summary.analyses if summary.drills[1:] else ()),
    ]
    answers.sort(key=lambda row: row.place)
    answers += limit_rows(whole.limits)
    if summary.failed_fast:
        answers.insert(0, ResultRow("stopped", one_line(summary.failed_fast), Verdict.INCONCLUSIVE))
    scope = ResultRow("measured", scope_text(whole.features.scope))
    rows = [
        *cluster_rows(
            summary.final, with_symptom=not any(row.about == "way back" for row in answers)
        ),
        *_known_defects(summary),
        *not_run_rows(summary),
        *_simulated(summary),
        *(map(_unconfirmed, answers) if whole.damaged else answers),
        *_unknown(whole),
        scope,
    ]
    return sorted(rows, key=lambda row: not row.urgent or row.place is Place.CLUSTER)


def caveat_rows(summary: VerdictSummary) -> list[ResultRow]:
    """Return the lines that report a problem which neither a table nor the list of limits shows."""
    shown = {Place.CLUSTER, Place.FAILOVER, Place.RECOVERY, Place.EXITS, Place.LIMITS}
    problems = (row for row in result_rows(summary) if row.verdict is not Verdict.PASS)
    return [row for row in problems if not (row.minor or row.place in shown)]


def not_run_rows(summary: VerdictSummary) -> list[ResultRow]:
    """Return the line that lists the requested drills that never started, if there are any."""
    names = dict.fromkeys(
        listed_name(drill.drill) + " (refused)" * drill.refused for drill in summary.not_run
    )
    return [ResultRow("not run", one_line(", ".join(names)), Verdict.INCONCLUSIVE)] if names else []


def _known_defects(summary: VerdictSummary) -> Iterator[ResultRow]:
    """Name the known and the accepted defects. They lead the verdict unless there is a regression."""
    findings = summary.whole.look_at
    known, accepted = (
        sorted({f.known_defect for f in findings if f.known_defect and f.severity is severity})
        for severity in (Severity.VIOLATION, Severity.WARNING)
    )
    rest = Verdict.of(finding for finding in findings if not finding.known_defect)
    if known and rest is Verdict.FAIL:
        yield ResultRow("known", f"the known defect {', '.join(known)} also occurred", rest)
    elif known:
        is_complete = rest is Verdict.PASS and summary.exit_code not in ERRORS
        result = "no regression was found" if is_complete else "the test is INCOMPLETE"
        text = (
            f"{result}. The only violation is the known defect {', '.join(known)}. "
            f"To accept it, add `-e accepted_defects={','.join(accepted + known)}`"
        )
        yield ResultRow("known", text, Verdict.FAIL, urgent=True)
    if accepted:
        text = f"the known defect {', '.join(accepted)} occurred. It would fail this run without `accepted_defects`"
        yield ResultRow("accepted", text, Verdict.INCONCLUSIVE, urgent=rest is not Verdict.FAIL)


def _unknown(whole: DrillSummary) -> Iterator[ResultRow]:
    if claims := whole.unknown:
        brief = describe_unknowns(claims, with_reasons=False)
        yield ResultRow(UNKNOWN, describe_unknowns(claims), Verdict.INCONCLUSIVE, brief=brief)


def _unconfirmed(answer: ResultRow) -> ResultRow:
    text = f"unconfirmed (damaged journal): {answer.text}"
    return answer._replace(text=text, verdict=Verdict.INCONCLUSIVE)


def _simulated(summary: VerdictSummary) -> Iterator[ResultRow]:
    if summary.simulated:
        count = f"{len(summary.simulated)} of {len(summary.nodes)}"
        yield ResultRow(
            "simulated",
            f"{count} nodes ran a simulator, so these results do not apply to the real product",
        )


def _maintenance(whole: DrillSummary) -> Iterator[ResultRow]:
    """Yield the result line for maintenance commands, or nothing if none was run."""
    commands = [each for each in whole.operations if each.kind == MAINTENANCE]
    if not commands:
        return
    completed = [each for each in commands if each.completed]
    names = one_line(", ".join(dict.fromkeys(each.name for each in commands)))
    text = f"{len(completed)} of {len(commands)} completed ({names})"
    if slowest := max(completed, key=lambda each: each.hi - each.lo, default=None):
        took = slowest.hi - slowest.lo
        text += f"; the slowest was {one_line(slowest.name)} on {slowest.node}, {took:.2f} s"
    failed = any(each.problem for each in commands)
    yield ResultRow(
        "commands", text, Verdict.FAIL if failed else Verdict.PASS, minor=True, place=Place.ACTIONS
    )


def _failover(summary: VerdictSummary) -> Iterator[ResultRow]:
    whole, slowest = summary.whole, summary.whole.slowest
    if hidden := hidden_failover(whole):
        text = f"not known: {hidden}"
        if slowest:
            text += f"; the slowest observed took {seconds(slowest.elected)}"
        yield ResultRow("failover", text, Verdict.INCONCLUSIVE)
        return
    if slowest is None:
        change = untimed_change(whole)
        yield ResultRow(
            "failover", f"not timed: {change}" if change else f"none: {_why_none(whole)}"
        )
        return
    text = seconds(slowest.elected)
    if whole.only_handovers:
        text = "handover before the leader exited"
    elif len(whole.failovers) > 1:
        text += f", the slowest of {len(whole.failovers)}"
    text += f": {slowest.victim} -> {slowest.new_leader or 'no new leader'}"
    cause = "planned switchover" if slowest.cause == SWITCHOVER else f"fault: {slowest.cause}"
    group = "" if is_whole_cluster(slowest.group, summary.system) else f"group {slowest.group}, "
    text += f" ({group}{cause}"
    if len(summary.drills) > 1:
        text += f", drill: {next(listed_name(drill.drill) for drill in summary.drills if drill.slowest is slowest)}"
    yield ResultRow("failover", f"{text})")
    is_routine = slowest.predicted is not None and whole.failover_limit is None
    yield ResultRow("expected", *expected_text(whole), routine=is_routine)
    if sum(failover.dynamic for failover in whole.failovers) > 1:
        yield ResultRow("groups", describe_groups(whole.failovers), minor=True)


def hidden_failover(drill: DrillSummary) -> str:
    """Return why a drill could not determine whether a failover took place, or "" if it could."""
    for failover in drill.not_replaced:
        if failover.unobserved:
            return f"an observation gap hides whether another node replaced {failover.victim}"
    if drill.slowest is None and drill.lost_contact:
        return f"{', '.join(drill.lost_contact)} stopped responding before the drill ended"
    unknown = () if drill.slowest else unknowns(drill.unchanged_leaders)
    return unknown[0].reason if unknown else ""


def untimed_change(drill: DrillSummary) -> str:
    """Describe a change of the leader that was not measured as a failover, or return ""."""
    return next((c.problem for c in drill.unchanged_leaders if isinstance(c, Violated)), "")


def _why_none(whole: DrillSummary) -> str:
    if any(operation.kind == SWITCHOVER for operation in whole.operations):
        return "the switchover did not produce a new leader"
    if not whole.not_replaced:
        return (
            "no leader had to be replaced"
            if whole.unchanged_leaders
            else "the product has no leader"
        )
    failover = whole.not_replaced[0]
    if failover.outcome is Outcome.NO_QUORUM and failover.cause == "lose-store":
        return "no coordinator was available to choose a new leader"
    if failover.outcome is Outcome.NO_QUORUM:
        return "there was no quorum to elect a new leader"
    return f"{failover.victim} came back before another node was elected"


def expected_text(whole: DrillSummary) -> tuple[str, Verdict]:
    """Return (text, verdict) for the result line that rates the duration of the slowest failover.

    The duration is compared with the range that the election timeouts predict, and with the user's
    `max_failover` limit.
    """
    slowest = whole.slowest
    assert slowest is not None  # noqa: S101 - checked by the caller
    expected = f"{seconds(slowest.predicted)} from the configuration"
    if slowest.predicted is None:
        text = "no expected range is known for this "
        text += "switchover" if slowest.cause == SWITCHOVER else "failover"
        ended = slowest.outcome is Outcome.ELECTED
        verdict = Verdict.PASS if ended else Verdict.INCONCLUSIVE
    elif slowest.outcome is Outcome.CENSORED:
        late = slowest.elected is not None and slowest.elected.lo > slowest.predicted.hi
        text = f"{expected}: {'SLOWER than expected' if late else 'not known whether within range, because observation ended first'}"
        verdict = Verdict.FAIL if late else Verdict.INCONCLUSIVE
    elif not slowest.versus_expected:
        text, verdict = (
            f"{expected}: not known whether within range, because of an observation gap",
            Verdict.INCONCLUSIVE,
        )
    elif slowest.versus_expected == "below" and whole.only_handovers:
        text = f"{expected}: not comparable, because the election began before the leader's exit"
        return with_limit(text, Verdict.PASS, whole.failover_limit)
    elif slowest.versus_expected == "inside":
        text, verdict = f"{expected}: within range", Verdict.PASS
    else:
        how = {"above": "SLOWER", "below": "FASTER"}[slowest.versus_expected]
        text, verdict = f"{expected}: {how} than expected", Verdict.FAIL
    others = sum(failover is not slowest for failover in whole.unexpected)
    if others:
        text += f"; {others} of the other {len(whole.failovers) - 1} failovers were out of range"
        verdict = Verdict.FAIL
    return with_limit(text, verdict, whole.failover_limit)


def _outage_rows(drill: DrillSummary) -> Iterator[ResultRow]:
    """Yield the outage of the application, the standard client or the direct writes."""
    if not drill.has_direct_writes:
        return
    contribution, bounds = drill.features.contribution, drill.outage_bounds
    client = contribution.application_outage or contribution.standard_outage
    text, verdict = _outage_on_nodes(drill, "" if client else " without an acknowledged write")
    if client:
        differs = is_much_longer(client.bounds, bounds) or is_much_longer(bounds, client.bounds)
        is_fine = with_limit("", verdict, drill.outage_limit)[1] is Verdict.PASS
        is_notable = differs or not is_fine or bool(drill.outage and drill.outage.dcs_remark)
        whose = client.client if contribution.application_outage else "the standard client"
        text = f"{outage_phrase(client)} for {whose}" + f"; {text}" * is_notable
        standard = contribution.standard_outage
        if standard and is_much_longer(standard.bounds, client.bounds):
            text += f"; {outage_phrase(standard)} for the standard client"
    text, verdict = with_limit(text, verdict, drill.outage_limit)
    if (alone := drill.outage_of_one) and is_much_longer(alone.bounds, bounds):
        was_down = any(exit_.node == alone.via and exit_.signal for exit_ in drill.exits)
        has_stalled = any(finding.check == "progress" for finding in drill.look_at)
        if has_stalled or not was_down:  # otherwise it only times the drill's own restart
            text += f"; {duration_range(alone.bounds)} for clients of {alone.via}"
    yield ResultRow("outage", text, verdict, minor=True, place=Place.OUTAGE)


def _outage_on_nodes(drill: DrillSummary, explanation: str) -> tuple[str, Verdict]:
    if not drill.acknowledged and drill.outage is None:
        return "not known: no write was acknowledged", Verdict.INCONCLUSIVE
    bounds, verdict = drill.outage_bounds, Verdict.PASS
    if bounds is None:
        text = (
            f"none longer than {drill.shortest_outage:.2g} s" if drill.shortest_outage else "none"
        ) + " on the nodes"
        if drill.is_unknown("progress"):
            text, verdict = f"{text} while writes were observed", Verdict.INCONCLUSIVE
    elif not (bounds.lo or (drill.outage and drill.outage.delay)):
        text, verdict = "not known", Verdict.INCONCLUSIVE
        if math.isfinite(bounds.hi):
            text += f", {duration_range(bounds)}"
    else:
        text = f"{duration_range(bounds)}{explanation} on the nodes"
    if bounds and (gap := drill.unobserved_outage) and bounds.width:
        text += (
            f" ({gap.unobserved:.1f} s of a {gap.seconds:.1f} s gap in writes were not observed)"
        )
        verdict = Verdict.INCONCLUSIVE
    if drill.outage and (store := drill.outage.dcs_remark):
        text += f": {store}"
    return text, verdict


def _load(summary: VerdictSummary) -> Iterator[ResultRow]:
    if rate := summary.write_rate:
        colour = Verdict.INCONCLUSIVE if rate.bottleneck else Verdict.PASS
        yield ResultRow("load", describe_write_rate(rate), colour, place=Place.AVAILABILITY)


def _exit_row(drill: DrillSummary) -> ResultRow:
    (text, verdict), limit = _exits(drill), drill.exit_limit
    if limit and limit.counted:
        text, verdict = with_limit(text, verdict, limit)
        if any(exit_.late and exit_.stop_time for exit_ in drill.exits):
            text += " (it does not apply to a node that is starting)"
    elif limit:
        text += f"; no shutdown was measured, so your limit of {limit.seconds:g} s does not apply"
    is_timing = bool(drill.exit_latencies or (limit and limit.counted))
    row = ResultRow("exits", text, verdict, place=Place.EXITS, is_timing=is_timing)
    return row if is_timing else row._replace(minor=True, routine=not limit)


def _exits(drill: DrillSummary) -> tuple[str, Verdict]:
    if not drill.exits and (cause := drill.features.contribution.exits_hidden_by):
        return f"not measured in {cause}", Verdict.PASS
    if not drill.exits and drill.lost_contact:
        return (
            f"none observed, but {', '.join(drill.lost_contact)} stopped responding",
            Verdict.INCONCLUSIVE,
        )
    if not drill.exits:
        is_certain = not drill.is_unknown("bystanders-alive")
        return "none: no process exited" if is_certain else "none observed", Verdict.PASS
    if drill.unclean:
        known = [e for e in drill.unclean if not (e.kind is ExitClass.UNKNOWN or e.unfinished)]
        worst = (known or drill.unclean)[0]
        text = f"{worst.node} {_EXITS[worst.kind]}"
        if worst.why and not (worst.kind is ExitClass.SLOW and drill.exit_limit):
            text += f": {worst.why}"
        if len(drill.exits) > 1:
            text = f"{len(drill.unclean)} of {len(drill.exits)} not clean: {text}"
        took = drill.timings.get("exit")
        is_alone = [*drill.exit_latencies] == [worst.node] and worst.kind is not ExitClass.SLOW
        text += (
            f" (exit latency {precise_range(took.bounds)})"
            if is_alone and took
            else _latency_by_node(drill)
        )
        return text, Verdict.FAIL if known else Verdict.INCONCLUSIVE
    killed = [exit_ for exit_ in drill.exits if exit_.kind is ExitClass.KILLED]
    clean = [exit_ for exit_ in drill.exits if exit_.kind is not ExitClass.KILLED]
    parts = [_clean(drill, clean)] if clean else []
    if killed:
        who = killed[0].node if len(killed) == 1 else str(len(killed))
        parts.append(f"{who} killed by the drill")
    return ", ".join(parts), Verdict.PASS


def _clean(drill: DrillSummary, exits: Sequence[Exit]) -> str:
    slowest = max(exits, key=lambda exit_: exit_.latency.hi if exit_.latency else 0.0)
    because = f" because of {slowest.cause}" if slowest.cause else ""
    if len(exits) == 1:
        took = f" in {precise_range(slowest.latency)}" if slowest.latency else ""
        return f"{slowest.node} exited cleanly{took}{because}"
    if slowest.late and not because:
        return f"{len(exits)} clean exits{_latency_by_node(drill)}, the slowest during a start"
    return f"{len(exits)} clean exits{_latency_by_node(drill)}{because and f', long{because}'}"


def _latency_by_node(drill: DrillSummary) -> str:
    parts = [f"{node} {precise_range(took)}" for node, took in drill.exit_latencies.items()]
    if len(parts) > _MOST_NODES:
        parts[_MOST_NODES - 1 :] = [f"{len(parts) - _MOST_NODES + 1} faster nodes"]
    return f" ({', '.join(parts)})" if parts else ""
