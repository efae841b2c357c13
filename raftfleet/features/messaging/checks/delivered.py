"""`messages-delivered`: every subscription must receive every acknowledged message.

If the settings allow a message to be lost, its loss is only a warning, unless it exceeds the user's
limit (`max_data_loss`). Without that limit or a bound in the settings, the limit is one second.
A message that arrives late is not lost. If the final drain could not tell
the two apart, the drill is inconclusive. It is also inconclusive if messages are missing and the
drill may have reached a limit that the broker imposes on its queues, such as a RabbitMQ policy with
`max-length`.

The check applies to every drill that sends messages.
"""

from collections import Counter
from collections.abc import Iterator
from typing import Final

from raftfleet.features.messaging.events import MessageSent, RetentionLimited
from raftfleet.features.messaging.result import Messaging
from raftfleet.judge.checks.data_loss_limit import exceeded_loss_limit
from raftfleet.judge.checks.finding import Check, Finding, Severity, count_of
from raftfleet.judge.checks.traits import Excuse, Stage, Trait, Traits
lazy from raftfleet.features.messaging.analysis.losses import Missing
lazy from raftfleet.features.messaging.analysis.workloads import MessagingResult
lazy from raftfleet.judge.analysis.drill import DrillFacts

from .findings import DELIVERED_MESSAGES, messaging_finding

__all__ = ["MESSAGES_DELIVERED"]

_NAME: Final = "messages-delivered"
_HINT: Final = (
    "check the replica count and the retention settings, and search the nodes' logs for truncation"
)


def _judge(window: DrillFacts) -> Iterator[Finding]:
    for result in window.result(Messaging).clients:
        losses = result.losses
        if losses.lost.count and (limits := _reachable_limits(window, result)):
            text = (
                f"{_lost(result, losses.lost)} ({_details(result, losses.lost)}). The broker may "
                f"have dropped them as configured, because {' and '.join(limits)}"
            )
            hint = "exempt the queues named raftfleet-* from that limit, and run the drill again"
            yield messaging_finding(_NAME, result, Severity.GAP, text, hint, t=losses.lost.t)
        elif losses.lost.count:
            text = (
                f"{_lost(result, losses.lost)} ({_details(result, losses.lost)}), although the "
                f"settings guarantee delivery: {result.described.settings}"
            )
            yield messaging_finding(_NAME, result, Severity.VIOLATION, text, t=losses.lost.t)
        if losses.as_configured.count:
            yield _allowed_loss(window, result)
        if losses.undelivered.count and not result.broken_before and not window.cut:
            yield _undelivered(window, result)
        if losses.late:
            text = f"{count_of(losses.late, 'message')} arrived late, during the final drain"
            yield messaging_finding(_NAME, result, Severity.NOTE, text)


def _reachable_limits(window: DrillFacts, result: MessagingResult) -> list[str]:
    """Describe the broker's retention limits that every partition with a loss can have exceeded."""
    sent = Counter(
        send.partition for send in window.of(MessageSent) if send.workload == result.name
    )
    fewest_messages = min((sent[name] for name in result.losses.lost.partitions), default=0)
    settings = (
        limit.setting
        for event in window.of(RetentionLimited)
        if event.workload == result.name
        for limit in event.limits
        if limit.messages < fewest_messages and limit.seconds < window.end - result.described.t
    )
    return list(dict.fromkeys(settings))


def _lost(result: MessagingResult, missing: Missing) -> str:
    return f"{missing.count} of {result.acknowledged} acknowledged messages were lost"


def _details(result: MessagingResult, missing: Missing) -> str:
    """Describe which messages are missing, from which partitions and for which subscriptions."""
    partition, *others = missing.partitions
    text = f"the first is {missing.first} in {partition}"
    if others:
        text += f"; {len(others) + 1} partitions are affected"
    if 0 < len(missing.subscriptions) < len(result.described.subscriptions):
        text += f"; only {', '.join(missing.subscriptions)} missed them"
    if missing.truncated:
        text += f"; {missing.truncated} had been delivered before the log was truncated"
    return text


def _allowed_loss(window: DrillFacts, result: MessagingResult) -> Finding:
    drill, described, missing = window.drill, result.described, result.losses.as_configured
    if described.no_loss:
        why = f"as the configuration allows: {window.allowed_losses.why_forgotten}"
        remedy = "configure the system to sync each message before it acknowledges it"
    else:
        why = f"as the settings allow: {described.settings}"
        remedy = f"use {described.lossless or 'settings that guarantee delivery'}"
        remedy += " in your application, and test it with `raft_messaging`"
    severity = Severity.VIOLATION if "writes-survive" in drill.forbids else Severity.WARNING
    is_bounded = described.no_loss and window.allowed_losses.is_bounded(None)
    unbounded = 0.0 if is_bounded else missing.seconds
    if source := exceeded_loss_limit(drill, missing.count, missing.seconds, unbounded):
        severity = Severity.VIOLATION
        remedy += f" ({window.allowed_losses.why_forgotten})" * described.no_loss
        why = f"which is {missing.seconds:.1f} s of data and exceeds the limit ({source})"
    text = f"{_lost(result, missing)} ({_details(result, missing)}), {why}"
    hint = f"to prevent this loss, {remedy}"
    return messaging_finding(_NAME, result, severity, text, hint, t=missing.t)


def _undelivered(window: DrillFacts, result: MessagingResult) -> Finding:
    missing, drain = result.losses.undelivered, result.drain
    severity, hint = (
        Severity.GAP,
        "check the cluster with `raftfleet status`, and run the drill again",
    )
    if window.drill.leaves == "down":
        why, severity = "the drill left the cluster down", Severity.WARNING
        hint = "run a drill that restarts the nodes to check for lost messages"
    elif drain is None or drain.outcome != "timeout":
        why = "the final drain did not wait for them"
    else:
        why = f"the final drain timed out{f': {drain.reason}' if drain.reason else ''}"
    text = (
        f"{missing.count} of {result.acknowledged} acknowledged messages were not delivered. "
        f"They may be delayed or lost, because {why} ({_details(result, missing)})"
    )
    return messaging_finding(_NAME, result, severity, text, hint, untested=why)


MESSAGES_DELIVERED = Check(
    _NAME,
    _judge,
    hint=_HINT,
    examines=DELIVERED_MESSAGES,
    traits=Traits(Stage.DATA, Excuse.LOSS, flags=Trait.DAMAGE, rank=3),
)
