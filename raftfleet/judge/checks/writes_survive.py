"""`writes-survive`: every acknowledged write must be stored on every node, and stay there.

A write that got no definite response is allowed to be either present or absent. However, once a
read has returned its value, that write must not disappear either. If the system's configuration
allows a failover to lose writes, such a loss is only a warning, unless it exceeds the user's limit
(`max_data_loss`). If neither that limit nor a setting of the product bounds the loss, it must not
include writes from more than a second before the leader failed.
"""

from collections.abc import Iterator, Sequence

from raftfleet.judge.analysis.loss_origins import merged, remedy, sync_remedy
from raftfleet.judge.analysis.replica_reads import ReadRound, keys_known_to_exist, last_values
from raftfleet.judge.analysis.write_rate import generated_writes
lazy from raftfleet.judge.analysis.drill import DrillFacts
lazy from raftfleet.judge.analysis.failover_losses import FailoverLoss
lazy from raftfleet.judge.analysis.write_history import WriteHistory

from .data_loss_limit import exceeded_loss_limit, has_loss_limit
from .finding import Check, Examines, Finding, Severity, count_of
from .missing_evidence import HINT_RERUN
from .standard import WITH_WRITES
from .traits import Excuse, Stage, Trait, Traits
from .unread_data import unverified_writes

__all__ = ["WRITES_SURVIVE"]

_NAME = "writes-survive"
_LONG = 1.0
"""A message about lost writes mentions the new leader's lag if it is at least this many seconds."""
_HINT_LAG = (
    "monitor the replication lag, and configure the leader to refuse writes when it is too high"
)


def _judge(window: DrillFacts) -> Iterator[Finding]:
    stores = window.stores_checked
    for defect in stores.defects:
        yield Finding(_NAME, Severity.VIOLATION, defect.text, defect.node, t=defect.t)
    losses = window.allowed_losses
    for loss in stores.beyond_limit:
        most = (
            "the configuration allows a loss of"
            if losses.configured
            else "a healthy replica lags by"
        )
        text = f"{_how_many([loss], window)}{_lag([loss])}; {most} at most {losses.limit:g} s"
        new, t = loss.takeover.new, loss.takeover.t
        yield Finding(_NAME, Severity.VIOLATION, text, new, t=t, hint=_HINT_LAG)
    yield from _beyond_user_limit(window)
    if lost := [loss for loss in stores.allowed if loss.takeover.new]:
        text = f"{_how_many(lost, window)}, as the configuration allows: {losses.why}{_lag(lost)}"
        origins = merged(origin for loss in lost for origin in loss.origins)
        yield Finding(_NAME, Severity.WARNING, text, hint=remedy(origins, losses))
    if lost := [loss for loss in stores.allowed if not loss.takeover.new]:
        text = f"{_how_many(lost, window)}, as the configuration allows: {losses.why_forgotten}"
        yield Finding(_NAME, Severity.WARNING, text, hint=sync_remedy(losses))
    for name, reason in stores.not_read.items():
        text = f"the local data of {name} was not verified: {reason}"
        yield Finding(_NAME, Severity.GAP, text, name)
    if window.cluster and window.cluster.forwards_reads:
        text = "followers forward reads to the leader, so the writes were verified only in the leader's data"
        yield Finding(_NAME, Severity.NOTE, text)
    if not stores.looked_for:
        text = "no acknowledged write was verified on any node, so data loss cannot be ruled out"
        hint = "`raftfleet report --details` shows whether no write was acknowledged or no node could be read. Fix that, and run the drill again"
        yield Finding(_NAME, Severity.GAP, text, hint=hint)
    yield from _followed_up(window.run.writes, window.read_rounds)


def _beyond_user_limit(window: DrillFacts) -> Iterator[Finding]:
    """Yield a violation for each loss that the configuration allows but the limit does not."""
    allowed, losses = window.stores_checked.allowed, window.allowed_losses
    for loss in allowed:
        # A client does not have to send its later writes to the old leader, as direct writes do.
        unbounded = 0.0 if losses.is_bounded(loss.takeover) else loss.oldest
        count = sum(each.count for each in allowed)
        if source := exceeded_loss_limit(window.drill, count, loss.span, unbounded):
            text = f"{_how_many([loss], window)}: {loss.span:.1f} s of data was lost ({source})"
            origins = () if unbounded and not has_loss_limit(window.drill) else loss.origins
            hint = remedy(origins, losses) if loss.takeover.new else sync_remedy(losses)
            yield Finding(
                _NAME, Severity.VIOLATION, text, t=loss.takeover.t, stated=True, hint=hint
            )


def _how_many(lost: Sequence[FailoverLoss], window: DrillFacts) -> str:
    count, first = sum(loss.count for loss in lost), max(lost, key=lambda loss: loss.oldest)
    acknowledged = len(window.acknowledged) + generated_writes(window)
    text = f"{count} of {acknowledged} acknowledged writes are missing from every node"
    if first.oldest:
        ended = "failed" if first.takeover.new else "lost power"
        text += f", the oldest from {first.oldest:.1f} s before {first.takeover.old} {ended}"
    return text


def _lag(lost: Sequence[FailoverLoss]) -> str:
    most = max((loss.takeover for loss in lost), key=lambda takeover: takeover.behind)
    if most.behind < _LONG:
        return ""
    return f"; {most.new} was {most.behind:.1f} s behind when it was elected"


def _followed_up(history: WriteHistory, read: list[ReadRound]) -> Iterator[Finding]:
    outcomes = history.count_unknown_outcomes(last_values(read), keys_known_to_exist(read))
    total = sum(outcomes.values())
    if total:
        parts = ", ".join(f"{count} {outcome}" for outcome, count in outcomes.items() if count)
        text = f"{count_of(total, 'unacknowledged write')} had an unknown outcome, which is not data loss. Reading back showed: {parts}"
        yield Finding(_NAME, Severity.NOTE, text)


WRITES_SURVIVE = Check(
    _NAME,
    _judge,
    hint="copy the nodes' data directories before you wipe anything: they are the evidence for finding the cause",
    gap_hint=HINT_RERUN,
    examines=Examines(
        "written key", lambda window: window.stores_checked.looked_for, parts=unverified_writes
    ),
    traits=Traits(
        Stage.DATA,
        Excuse.LOSS,
        flags=Trait.DATED_LATE | Trait.WRONG_DATA | Trait.DAMAGE,
        rank=2,
        needs="writes",
        standard=WITH_WRITES,
    ),
)
