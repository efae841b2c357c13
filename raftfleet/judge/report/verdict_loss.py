"""The verdict's line `lost`, and the column of that name in tables."""

from raftfleet.judge.analysis.contribution import OF_USER, USER_DATA, DataLoss, LossKind
from raftfleet.judge.verdict import Verdict
from raftfleet.util.redaction import one_line
lazy from raftfleet.judge.verdict.summary import DrillSummary

from .rows import Place, ResultRow

__all__ = ["loss_cell", "loss_row"]

_LOSSES = {
    LossKind.LOST: ("YES", "{}"),
    LossKind.ALLOWED: ("yes, as configured", "{} as configured"),
    LossKind.UNKNOWN: ("not known", "unknown"),
    LossKind.UNTESTED: ("not tested", "no writes"),
    LossKind.DELETED: ("", "by a client"),
    LossKind.DECREASED: ("", "decreased"),
    LossKind.NONE: ("", "none"),
}
"""How the line `lost` begins for each kind of loss, and what a table shows for it."""


def loss_row(drill: DrillSummary) -> ResultRow:
    """Return the line `lost`. It begins with the worst result, and always has the main workload."""
    main, *others = drill.losses
    worse = [loss for loss in others if loss.rank < main.rank and loss.subject not in OF_USER]
    shown = [loss for loss in others if loss.subject in OF_USER]
    shown += sorted(worse, key=lambda loss: loss.rank)[:1]  # each client also has its own line
    worst, *rest = sorted([*shown, main], key=lambda loss: loss.rank)
    text = _loss_phrase(main)
    text += _other_paths(drill, [loss for loss in others if loss not in shown])
    if place := drill.features.contribution.verified_on:
        text = f"on {place}: {text}"
    if worst is not main:
        label = "Test data lost" if worst.subject in OF_USER else "Lost in the main workload"
        text = f"{label}: {text}"
    first, *more_phrases = (text if loss is main else _loss_phrase(loss) for loss in (worst, *rest))
    text = one_line(". ".join([first, *(part[0].upper() + part[1:] for part in more_phrases)]))
    if worst.kind is LossKind.LOST and worst.subject == USER_DATA:
        return ResultRow("lost", text, Verdict.FAIL, urgent=True, place=Place.DAMAGE)
    is_fine = worst.kind in {LossKind.NONE, LossKind.ALLOWED} and not worst.is_partial
    is_fine &= not (drill.has_failed and worst.kind is LossKind.ALLOWED)
    problem = Verdict.FAIL if worst.kind is LossKind.LOST else Verdict.INCONCLUSIVE
    verdict = Verdict.PASS if is_fine else problem
    return ResultRow("lost", text, verdict, minor=True, brief=text, place=Place.LOSS)


def _other_paths(drill: DrillSummary, others: list[DataLoss]) -> str:
    """Return the clauses about the clients that also lost writes, and about those that lost none."""
    standard = drill.features.contribution.standard_outage

    def through(losses: list[DataLoss]) -> str:
        if losses[1:]:
            return f"{len(losses)} other clients"
        subject = losses[0].subject
        return "the standard client" if standard and subject == standard.client else subject

    text = ""
    if lossy := [loss for loss in others if loss.count]:
        text += f"; {sum(loss.count for loss in lossy)} more through {through(lossy)}"
    if drill.losses[0].count and (intact := [o for o in others if o.kind is LossKind.NONE]):
        text += f"; none through {through(intact)}"
    return text


def _loss_phrase(loss: DataLoss) -> str:
    if loss.kind is LossKind.DELETED:
        return f"{loss.subject} was deleted by a client: {loss.evidence}"
    if loss.kind is LossKind.DECREASED:
        return f"{loss.subject} has decreased: {loss.evidence}"
    if loss.kind is LossKind.ALLOWED and loss.subject in OF_USER:
        return f"yes, as configured: {loss.evidence} of {loss.subject}"
    answer = ", ".join(filter(None, (_LOSSES[loss.kind][0], loss.subject)))
    return f"{answer}: {loss.evidence}" if answer else loss.evidence


def loss_cell(kind: LossKind, count: int, subject: str | None) -> str:
    """Return the fields of a `DataLoss` as a cell of a table."""
    is_of_user = kind == LossKind.LOST and subject == USER_DATA
    return USER_DATA if is_of_user else _LOSSES[kind][1].format(count)
