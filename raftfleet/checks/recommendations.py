"""Derives recommended changes of a product's settings from a journal. They affect no verdict."""

from __future__ import annotations

from typing import TYPE_CHECKING

import msgspec

from raftfleet.analysis.failovers import Outcome
from raftfleet.journal.tuning import Figure

from .finding import Severity

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Sequence

    from raftfleet.analysis.drill import DrillFacts
    from raftfleet.journal.tuning import Proposal, Setting, Symptom

    from .finding import Finding

__all__ = ["Recommendation", "distinct", "from_configuration", "from_drill"]

_DCS_LOSS = "lose-store"


class Recommendation(msgspec.Struct, frozen=True, kw_only=True):
    """A recommended change of one of the product's settings.

    Attributes:
        name: The name of the rule that recommends the change.
        nodes: The nodes on which the setting has the value ``current``.
        evidence: The result of a drill, or the known risk, that justifies the change.
        how: How to apply the change, or "" if the rule does not say.
        drill: The drill that gave the evidence, or "" if it follows from the configuration alone.
    """

    name: str
    setting: str
    current: str
    proposed: str
    nodes: tuple[str, ...]
    evidence: str
    trade_off: str
    how: str = ""
    drill: str = ""

    @property
    def change(self) -> str:
        """The setting with its current and its proposed value, as a short instruction."""
        return f"change `{self.setting}` from {self.current} to {self.proposed}"

    @property
    def details(self) -> list[tuple[str, str]]:
        """The evidence, the trade-off, how to apply the change and its nodes, each with a label."""
        evidence = f"{self.evidence} ({self.drill})" if self.drill else self.evidence
        rows = [("evidence", evidence), ("trade-off", self.trade_off), ("how", self.how)]
        return [row for row in [*rows, ("nodes", ", ".join(self.nodes))] if row[1]]

    @property
    def sentence(self) -> str:
        """The whole recommendation as one line of text."""
        details = " ".join(f"{label.capitalize()}: {text}." for label, text in self.details)
        return f"recommended: {self.change}. {details}"


def distinct(recommendations: Iterable[Recommendation]) -> tuple[Recommendation, ...]:
    """Keep only the first recommendation for each value of a setting."""
    first: dict[tuple[str, str], Recommendation] = {}
    for recommendation in recommendations:
        first.setdefault((recommendation.setting, recommendation.current), recommendation)
    return tuple(first.values())


def from_configuration(settings: Iterable[Setting]) -> tuple[Recommendation, ...]:
    """Return the recommendations that follow from a cluster's settings, without any drill."""
    return distinct(
        _recommendation(setting, proposal, proposal.risk)
        for setting, proposal in _proposals(settings)
        if proposal.risk
    )


def from_drill(window: DrillFacts, findings: Sequence[Finding]) -> tuple[Recommendation, ...]:
    """Return the recommendations that a drill's measurements and ``findings`` justify."""
    if window.holes or window.cluster is None:
        return ()
    return distinct(
        _recommendation(setting, proposal, evidence, window.drill.drill)
        for setting, proposal in _proposals(window.cluster.settings)
        if proposal.symptom and (evidence := _evidence(window, findings, proposal.symptom))
    )


def _proposals(settings: Iterable[Setting]) -> list[tuple[Setting, Proposal]]:
    return [(setting, setting.proposal) for setting in settings if setting.proposal]


def _recommendation(
    setting: Setting, proposal: Proposal, evidence: str, drill: str = ""
) -> Recommendation:
    return Recommendation(
        name=setting.rule,
        setting=setting.name,
        current=setting.value,
        proposed=proposal.value,
        nodes=setting.nodes,
        evidence=evidence,
        trade_off=proposal.trade_off,
        how=proposal.how,
        drill=drill,
    )


def _evidence(window: DrillFacts, findings: Sequence[Finding], symptom: Symptom) -> str:
    """Describe the worst occurrence of a symptom in a drill, or return "" if there is none."""
    if symptom.figure is None:
        return next(_messages(window, findings, symptom), "")
    threshold = _threshold(window, symptom.figure, symptom.over)
    if threshold is None:
        return ""
    measure = {Figure.FAILOVER: _failovers, Figure.OUTAGE: _outages, Figure.DATA_LOSS: _losses}
    occurrences = [
        (seconds, text)
        for seconds, cause, text in measure[symptom.figure](window)
        if cause in symptom.after or not symptom.after
        if seconds > threshold or (threshold == 0 and symptom.figure is Figure.DATA_LOSS)
    ]
    return max(occurrences, default=(0.0, ""))[1]


def _messages(window: DrillFacts, findings: Sequence[Finding], symptom: Symptom) -> Iterator[str]:
    injected = {fault.kind for fault in window.faults if not fault.failed}
    injected |= {absence.kind for absence in window.absences if absence.hi >= window.start}
    if symptom.after and injected.isdisjoint(symptom.after):
        return
    for finding in findings:
        is_problem = finding.severity in {Severity.VIOLATION, Severity.WARNING}
        if is_problem and finding.check == symptom.check:
            yield finding.message


def _threshold(window: DrillFacts, figure: Figure, default: float | None) -> float | None:
    """Return the user's limit for a measurement in seconds, or ``default`` if there is none.

    A limit for outages also applies to failovers, because no write succeeds during a failover.
    """
    names = {figure, Figure.OUTAGE} if figure is Figure.FAILOVER else {figure}
    drill = window.drill
    return min((drill.budget[name] for name in names if name in drill.stated), default=default)


def _failovers(window: DrillFacts) -> Iterator[tuple[float, str, str]]:
    """Yield the duration, cause and description of each failover that was reliably measured.

    The duration is capped at the expected maximum, because no timeout explains the time beyond it.
    """
    for failover in window.leadership_changes.failovers:
        took = failover.elected
        if failover.outcome is not Outcome.ELECTED or failover.unseen or took is None:
            continue
        excluded = window.excluded_from_limits(failover.counted_from.hi, failover.t or window.end)
        seconds = min(took.lo - excluded.hi, (failover.predicted or took).hi)
        text = f"the failover after the {failover.cause} of {failover.victim} took {took.lo:.1f} s"
        yield seconds, failover.cause, text


def _outages(window: DrillFacts) -> Iterator[tuple[float, str, str]]:
    """Yield the duration, cause and description of each period without any acknowledged write.

    The time without a quorum is excluded, unless the cause is the loss of the DCS, which a product
    can be configured to survive.
    """
    for outage in window.outages:
        if outage.via or not outage.cause:
            continue
        cause, seconds = outage.cause.partition(" of ")[0], outage.bounds.lo
        after = "loss of the DCS" if cause == _DCS_LOSS else outage.cause
        text = f"no write was acknowledged for {seconds:.1f} s after the {after}"
        if cause != _DCS_LOSS:
            seconds -= window.excluded_from_limits(outage.start, outage.end).hi
        yield seconds, cause, text


def _losses(window: DrillFacts) -> Iterator[tuple[float, str, str]]:
    """Yield the lost period, cause and description of each loss of acknowledged writes."""
    causes = {failover.victim: failover.cause for failover in window.leadership_changes.failovers}
    for loss in window.stores_checked.failovers:
        old = loss.takeover.old
        cause = causes.get(old, "failover") if loss.takeover.new else "power-off"
        writes = f"{loss.count} acknowledged write{'s' * (loss.count != 1)}"
        yield loss.span, cause, f"the {cause} of {old} lost {writes} ({loss.span:.1f} s of data)"
