"""The text of the verdict lines, shared by the terminal, Markdown and HTML reports."""

from __future__ import annotations

import math
from collections import Counter
from typing import TYPE_CHECKING, NamedTuple

from raftfleet.analysis.outages import longest_bounds
from raftfleet.checks import ExitClass, Outcome, Verdict
from raftfleet.errors import ExitCode

from .text import duration_range, one_line, seconds

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from raftfleet.checks import AppliedChanges, Exit, Upgrades

    from .verdict_summary import DrillAnswers, Limit, VerdictSummary

__all__ = ["Answer", "answers_in_words", "headline", "row_in_words", "verdict_in_words"]

_ROUNDING = 0.05
_EXITS = {
    ExitClass.GRACEFUL: "ended cleanly",
    ExitClass.SLOW: "ended slowly",
    ExitClass.FORCED: "was ended by its own watchdog",
    ExitClass.KILLED: "was killed before it could shut down",
    ExitClass.CRASHED: "crashed",
    ExitClass.NONE: "did not end",
    ExitClass.UNKNOWN: "ended in a way that cannot be told",
}
_CODES = {
    ExitCode.TASK_FAILED: "a task failed",
    ExitCode.UNREACHABLE: "a host was unreachable",
    ExitCode.USAGE: "a file or request was wrong",
    ExitCode.INTERRUPTED: "interrupted",
    ExitCode.DEFECT: "a defect in raftfleet",
}


class Answer(NamedTuple):
    """One line of the verdict: its label, its text, and the verdict that determines its colour."""

    about: str
    text: str
    verdict: Verdict = Verdict.PASS


def verdict_in_words(one: DrillAnswers) -> str:
    """Return the verdict in upper case, followed by any lost writes if the drill did not fail."""
    text, lost = str(one.verdict).upper(), max(one.lost.values(), default=0)
    if one.verdict is Verdict.FAIL or not lost + one.lost_as_configured:
        return text
    count = lost + one.lost_as_configured
    as_configured = "" if lost else " as configured"
    return f"{text}, {count} {'write' if count == 1 else 'writes'} lost{as_configured}"


def headline(glance: VerdictSummary) -> str:
    """Return the `verdict:` line: the verdict, the drills, the product and the duration."""
    whole, drills = glance.whole, glance.drills
    what = one_line(drills[0].drill)
    if len(drills) > 1:
        counts = Counter(drill.verdict for drill in drills)
        parts = [f"{counts[one]} {one}" for one in Verdict if counts[one]]
        what = f"{len(drills)} drills ({', '.join(parts)})"
    on = f" on {one_line(glance.cluster)}" if glance.cluster else ""
    text = f"verdict: {verdict_in_words(whole)}  {what}{on}, {whole.seconds:.0f} s"
    if glance.exit_code in _CODES:
        text += f"; {_CODES[ExitCode(glance.exit_code)]}"
    return text


def answers_in_words(glance: VerdictSummary) -> list[Answer]:
    """Return the lines that follow `verdict:`, such as `failover`, `outage` and `lost`."""
    whole = glance.whole
    answers = [
        *_upgrade(whole.upgrades),
        *_failover(glance),
        Answer("outage", *_outage(whole)),
        *_kubectl(whole.applied_changes),
        Answer("lost", *_lost(whole)),
        *_hashes(glance),
        Answer("exits", *_exits(whole)),
    ]
    return [*_simulated(glance), *(map(_unconfirmed, answers) if whole.damaged else answers)]


def _unconfirmed(answer: Answer) -> Answer:
    return Answer(
        answer.about, f"unconfirmed (damaged journal): {answer.text}", Verdict.INCONCLUSIVE
    )


def _simulated(glance: VerdictSummary) -> Iterator[Answer]:
    if glance.simulated:
        count = f"{len(glance.simulated)} of {len(glance.nodes)}"
        yield Answer("simulated", f"{count} nodes: these results are not those of the real product")


def _upgrade(upgrades: Upgrades) -> Iterator[Answer]:
    """Yield the `upgrade` line: nodes upgraded, longest outage, and time with mixed versions."""
    steps = upgrades.steps
    if not steps:
        return
    failed = [one for one in steps if one.ended is None]
    there, back = ([one for one in steps if one.back is way] for way in (False, True))
    text = f"{sum(one.ended is not None for one in there)} of {len(there)} nodes upgraded"
    text += f", {sum(one.ended is not None for one in back)} went back" if back else ""
    costly = [(step.outage, step.node) for step in steps if step.outage]
    if bounds := longest_bounds(outage for outage, _ in costly):
        _, node = max(costly, key=lambda pair: pair[0].seconds)
        text += f"; the longest outage of a step was {duration_range(bounds)}, with {node}"
    else:
        text += "; no step cost an outage"
    if upgrades.mixed:
        together = " and ".join(map(one_line, upgrades.mixed))
        text += f"; {together} ran side by side for {upgrades.seconds:.1f} s"
    yield Answer("upgrade", text, Verdict.FAIL if failed else Verdict.PASS)


def _failover(glance: VerdictSummary) -> Iterator[Answer]:
    whole, slowest = glance.whole, glance.whole.slowest
    if hidden := _hidden_failover(whole):
        text = f"not known: {hidden}"
        if slowest:
            text += f"; the slowest observed took {seconds(slowest.elected)}"
        yield Answer("failover", text, Verdict.INCONCLUSIVE)
        return
    if slowest is None:
        yield Answer("failover", f"none: {_why_none(whole)}")
        return
    text = f"{seconds(slowest.elected)} at worst: {slowest.group}"
    text += f" ({slowest.victim} -> {slowest.new_leader or 'nobody'}, after the {slowest.cause}"
    if len(glance.drills) > 1:
        text += f" in {next(one.drill for one in glance.drills if one.slowest is slowest)}"
    yield Answer("failover", f"{text})")
    yield Answer("expected", *_expected(whole))


def _hidden_failover(drill: DrillAnswers) -> str:
    """Return why a failover may have gone unobserved; empty if none can have."""
    for failover in drill.not_replaced:
        if failover.unobserved:
            return f"an observation gap hides whether another node replaced {failover.victim}"
    if drill.slowest is None and drill.lost_contact:
        return f"{', '.join(drill.lost_contact)} stopped responding before the drill ended"
    return ""


def _why_none(whole: DrillAnswers) -> str:
    if not whole.not_replaced:
        return "no leader had to be replaced"
    one = whole.not_replaced[0]
    if one.outcome is Outcome.NO_QUORUM and one.cause == "lose-store":
        return "nobody was there who could choose another leader"
    if one.outcome is Outcome.NO_QUORUM:
        return "too few nodes were left to elect another leader"
    return f"{one.victim} was back before another node led"


def _expected(whole: DrillAnswers) -> tuple[str, Verdict]:
    """Compare the slowest failover with the expected range and with the user's limit."""
    slowest = whole.slowest
    assert slowest is not None  # noqa: S101 - the caller asks only then
    promised = f"the configuration promises {seconds(slowest.predicted)}"
    if slowest.predicted is None:
        text = "nothing is promised to compare with"
        ended = slowest.outcome is Outcome.ELECTED
        verdict = Verdict.PASS if ended else Verdict.INCONCLUSIVE
    elif slowest.outcome is Outcome.CENSORED:
        late = slowest.elected is not None and slowest.elected.lo > slowest.predicted.hi
        text = f"{'no' if late else 'not known, watching ended first'}: {promised}"
        verdict = Verdict.FAIL if late else Verdict.INCONCLUSIVE
    elif not slowest.versus_promise:
        text, verdict = (
            f"not known because of an observation gap: {promised}",
            Verdict.INCONCLUSIVE,
        )
    elif slowest.versus_promise == "inside":
        text, verdict = f"yes: {promised}", Verdict.PASS
    else:
        how = {"above": "slower", "below": "faster"}[slowest.versus_promise]
        text, verdict = f"no, {how}: {promised}", Verdict.FAIL
    others = sum(failover is not slowest for failover in whole.unexpected)
    if others:
        text += f"; {others} of the other {len(whole.failovers) - 1} were slower or faster"
        verdict = Verdict.FAIL
    return _with_limit(text, verdict, whole.failover_limit)


def _with_limit(text: str, verdict: Verdict, limit: Limit | None) -> tuple[str, Verdict]:
    """Append whether the user's limit was met, and the counted duration if time was excluded."""
    if limit is None:
        return text, verdict
    how = {
        Verdict.PASS: "is kept",
        Verdict.FAIL: "is BROKEN",
        Verdict.INCONCLUSIVE: "could not be checked",
    }
    text += f"; your limit of {limit.seconds:g} s {how[limit.verdict]}"
    if limit.total and limit.counted and limit.counted.hi < limit.total.hi - _ROUNDING:
        text += (
            f" (it counts {duration_range(limit.counted)}: the drill left no quorum for the rest)"
        )
    return text, Verdict.worst([verdict, limit.verdict])


def _outage(one: DrillAnswers) -> tuple[str, Verdict]:
    if not one.acknowledged and one.outage is None:
        return "not known: no write was acknowledged", Verdict.INCONCLUSIVE
    bounds, verdict = one.outage_bounds, Verdict.PASS
    if bounds is None:
        text = f"none above {one.shortest_outage:.2g} s" if one.shortest_outage else "none"
    elif not bounds.lo:
        text, verdict = "not known", Verdict.INCONCLUSIVE
        if math.isfinite(bounds.hi):
            text += f", {duration_range(bounds)}"
    else:
        text = f"{duration_range(bounds)} without a write"
    if bounds and (gap := one.unobserved_outage) and bounds.width:
        text += (
            f" ({gap.unobserved:.1f} s of a {gap.seconds:.1f} s gap in writes were not observed)"
        )
        verdict = Verdict.INCONCLUSIVE
    if one.outage and (store := one.outage.store_in_words):
        text += f": {store}"
    text, verdict = _with_limit(text, verdict, one.outage_limit)
    if one.outage_of_one:
        alone = duration_range(one.outage_of_one.bounds)
        text += f"; through {one.outage_of_one.via} alone {alone}"
    return text, verdict


def _kubectl(servers: Sequence[AppliedChanges]) -> Iterator[Answer]:
    """Yield the `kubectl` line: how long `kubectl apply` failed through each API server address."""
    if not servers:
        return
    failed = [
        f"{'' if one.recovered else '> '}{one.failed.lo:.1f}-{one.failed.hi:.1f} s through {one.server}"
        for one in servers
        if one.failed
    ]
    text = f"apply failed for {', '.join(failed)}" if failed else "apply never failed"
    slowest = max((one.slowest for one in servers if one.slowest is not None), default=0.0)
    text += f"; the slowest took {slowest:.1f} s" if slowest >= 1 else ""
    verdict = Verdict.PASS if all(one.recovered for one in servers) else Verdict.INCONCLUSIVE
    yield Answer("kubectl", text, verdict)


def _lost(one: DrillAnswers) -> tuple[str, Verdict]:
    lost = [
        f"{node} lacks {'at least ' if node in one.unread else ''}{count}"
        for node, count in one.lost.items()
        if count
    ]
    of = f"of {one.acknowledged} acknowledged writes"
    allowed = one.lost_as_configured
    since = f", the oldest from {one.oldest_lost:.1f} s before a leader was lost"
    age = since if one.oldest_lost else ""
    if lost:
        more = f"; {allowed} more as configured" if allowed else ""
        return f"YES: {', '.join(lost)} {of}{more}{age}", Verdict.FAIL
    if allowed:
        known = Verdict.INCONCLUSIVE if one.unread else Verdict.PASS
        return f"yes, as configured: {'at least ' if one.unread else ''}{allowed} {of}{age}", known
    if not one.acknowledged:
        return "nothing: no write was acknowledged", Verdict.PASS
    if not one.lost:
        return f"not known: no node was read completely at rest, {of}", Verdict.INCONCLUSIVE
    if one.unread:
        return (
            f"none {of} as far as is known: {', '.join(one.unread)} not read completely",
            Verdict.INCONCLUSIVE,
        )
    return f"none {of}", Verdict.PASS


def _hashes(glance: VerdictSummary) -> Iterator[Answer]:
    if glance.digests_skipped:
        yield Answer("hashes", f"not compared: {glance.digests_skipped}")


def _exits(one: DrillAnswers) -> tuple[str, Verdict]:
    if not one.exits and one.lost_contact:
        return (
            f"none observed, but {', '.join(one.lost_contact)} stopped responding",
            Verdict.INCONCLUSIVE,
        )
    if not one.exits:
        return "none: every process went on", Verdict.PASS
    if one.unclean:
        known = [exit_ for exit_ in one.unclean if exit_.kind is not ExitClass.UNKNOWN]
        worst = (known or one.unclean)[0]
        text = f"{worst.node} {_EXITS[worst.kind]}{f': {worst.why}' if worst.why else ''}"
        if len(one.exits) > 1:
            text = f"{len(one.unclean)} of {len(one.exits)} not clean: {text}"
        return text, Verdict.FAIL if known else Verdict.INCONCLUSIVE
    killed = [exit_ for exit_ in one.exits if exit_.kind is ExitClass.KILLED]
    clean = [exit_ for exit_ in one.exits if exit_.kind is not ExitClass.KILLED]
    parts = [_clean(clean)] if clean else []
    if killed:
        who = killed[0].node if len(killed) == 1 else str(len(killed))
        parts.append(f"{who} killed, as the drill does")
    return ", ".join(parts), Verdict.PASS


def _clean(exits: Sequence[Exit]) -> str:
    slowest = max((one.latency.hi for one in exits if one.latency), default=None)
    time = "" if slowest is None else f"{slowest:.2f} s"
    if len(exits) == 1:
        return f"{exits[0].node} ended cleanly{f' in {time}' if time else ''}"
    return f"all {len(exits)} clean{f', the slowest in {time}' if time else ''}"


def row_in_words(drill: DrillAnswers) -> dict[str, str]:
    """Return a drill's cells in the table that summarizes several drills, by column name."""
    expected = outage = failover = exits = "-"
    if drill.slowest and drill.slowest.elected:
        expected = {Verdict.PASS: "yes", Verdict.FAIL: "no"}.get(_expected(drill)[1], "?")
        if drill.slowest.predicted is None and drill.failover_limit is None:
            expected = "-"
        took = drill.slowest.elected
        open_end = drill.slowest.outcome is Outcome.CENSORED
        failover = f"> {took.lo:.1f} s" if open_end else f"{took.hi:.1f} s"
        if drill.slowest.unobserved:
            failover = duration_range(took)
    elif _hidden_failover(drill):
        failover = "unknown"
    if drill.outage_bounds:
        outage = duration_range(drill.outage_bounds)
    lost = "?" if drill.unread or not drill.lost else "none"
    if any(drill.lost.values()):
        lost = str(max(drill.lost.values()))
    elif drill.lost_as_configured:
        lost = f"{drill.lost_as_configured} as configured"
    if drill.exits:
        exits = f"{len(drill.unclean)} not clean" if drill.unclean else "clean"
    if drill.damaged:
        expected, lost, exits = "?", "?", "?"
    return {
        "drill": one_line(drill.drill),
        "verdict": str(drill.verdict),
        "failover": failover,
        "expected": expected,
        "outage": outage,
        "lost": lost,
        "exits": exits,
    }
