"""`clients-recover`: your application writes again after the cluster has recovered.

The check applies to every drill in which an application uses the cluster. It is violated if the
application wrote steadily before the fault, keeps trying, and does not write when the recovery timeout
ends. It is also violated if one client is still rejected then, although others write. The drill is
inconclusive if the writes have stopped and nothing shows that the application tries, because it has
died or ended. Writes that return only together with their node, an object that alone stays silent, and
a far lower rate cause a warning.
"""

from collections.abc import Iterator, Sequence

from raftfleet.domain.cluster.dynamic_groups import some_of
from raftfleet.judge.checks.finding import Check, Examines, Finding, Severity
from raftfleet.judge.checks.traits import Excuse, Precedence, Stage, Traits
lazy from raftfleet.judge.analysis.drill import DrillFacts

from .analysis.connections import Outcome
from .domain.rejections import ACCESS
from .domain.writes import State
from .result import CHECK, ApplicationClients, Lockout, Silence
lazy from .analysis.writes import ObjectWrites

__all__ = ["CLIENTS_RECOVER"]

_FOLLOW = "configure the client to follow the leader"
_ALL_ADDRESSES = "give the client the addresses of all nodes, or list it in `raft_accepted_clients`"
_LOOK = "look at your application now, and restart it if it has died"
_MOST_WARNINGS = 3


def _judge(drill: DrillFacts) -> Iterator[Finding]:
    result = drill.result(ApplicationClients)
    yield from map(_locked_out, result.lockouts)
    if all(lockout.is_accepted for lockout in result.lockouts):
        yield from map(_silent, result.silences)
    for text, hint in () if result.silences else _warnings(result):
        yield Finding(CHECK, Severity.WARNING, text, stated=True, hint=hint)


def _silent(silence: Silence) -> Finding:
    text = (
        "the application wrote steadily before the fault, but not in the "
        f"{silence.waited:.0f} s after the cluster had recovered"
    )
    if silence.accepted:
        return Finding(CHECK, Severity.NOTE, f"{text} (accepted: {silence.accepted})", stated=True)
    if silence.unread:
        text = f"it is unknown whether the application writes again ({silence.unread})"
        return Finding(CHECK, Severity.GAP, text, stated=True, hint=_LOOK, urgent=True)
    if not silence.attempts:
        text += ". Nothing shows that it still tries, so it has died, hangs or has ended"
        return Finding(CHECK, Severity.GAP, text, stated=True, hint=_LOOK, urgent=True)
    text += f", and {silence.attempts}"
    hint = "your application is still down. Its log shows the error, which can come from a proxy"
    return Finding(
        CHECK, Severity.VIOLATION, text, stated=True, hint=hint, has_cause=True, urgent=True
    )


def _subject(objects: Sequence[ObjectWrites]) -> str:
    names = [each.pace.label for each in objects if each.pace.label]
    return "the application's writes" + f" ({some_of(names)})" * bool(names)


def _warnings(result: ApplicationClients) -> Iterator[tuple[str, str]]:
    """Yield the text and the hint of each warning about an application that recovered only in part."""
    pinned = [fate for fate in result.having(Outcome.PINNED) if not fate.client.accepted]
    for node in dict.fromkeys(fate.node for fate in pinned):
        names = [fate.client.label for fate in pinned if fate.node == node]
        subject = f"the client{'s' * (len(names) > 1)} {some_of(names)}"
        consequence = "and would not survive the loss of that host"
        yield f"{subject} came back only when {node} did, {consequence}", _ALL_ADDRESSES
    objects = [each for writes in result.writes for each in writes.objects]
    # The warning about a pinned client says the same, and names that client.
    for node in dict.fromkeys(each.needed for each in objects if each.needed and not pinned):
        subject = _subject([each for each in objects if each.needed == node])
        causes = "they depend on that host, or the application waits very long after an error"
        yield f"{subject} came back only after {node} did, so {causes}", _ALL_ADDRESSES
    if silent := [each for each in objects if each.state is State.SILENT]:
        yield f"{_subject(silent)} have not resumed, although others have", _LOOK
    if slower := [each for each in objects if each.state is State.SLOWER]:
        before, after = sum(each.pace.rate for each in slower), sum(each.rate for each in slower)
        yield f"{_subject(slower)} have fallen from {before:.1f} to {after:.1f} per second", _LOOK
    for rejection in result.unattributed[:_MOST_WARNINGS]:
        source = rejection.address or "a client"
        text = f"{rejection.node} repeatedly rejected requests of {source} after the recovery: {rejection.text}"
        hint = f"find out which application sends them to {rejection.node}, and whether it works"
        yield text, hint


def _locked_out(lockout: Lockout) -> Finding:
    rejection = lockout.rejection
    if lockout.is_accepted:
        text = f"{lockout.message} (accepted: {lockout.clients[0].accepted})"
        return Finding(CHECK, Severity.NOTE, text, stated=True)
    fix = f"allow its login on {rejection.node}" if rejection.kind == ACCESS else _FOLLOW
    if command := lockout.checked.move_back:
        fix = f"to make {lockout.former_leader} the leader again, {command}. Then {fix}"
    return Finding(
        CHECK,
        Severity.VIOLATION,
        lockout.message,
        t=rejection.last,
        stated=True,
        hint=fix,
        has_cause=True,
        urgent=True,
    )


def _examined(drill: DrillFacts) -> int:
    result = drill.result(ApplicationClients)
    undecided = {Outcome.UNKNOWN, Outcome.IDLE, Outcome.NOT_SEEN}
    clients = sum(fate.outcome not in undecided for fate in result.fates)
    return clients or sum(len(writes.objects) for writes in result.writes)


CLIENTS_RECOVER = Check(
    CHECK,
    _judge,
    hint=_FOLLOW,
    examines=Examines(
        "client",
        _examined,
        parts=lambda drill: drill.result(ApplicationClients).claims,
        absent="no other client was active throughout the drill",
        action="run your application during the drill",
    ),
    halts=True,
    lasting=True,
    traits=Traits(
        Stage.CLIENTS, Excuse.HOLE | Excuse.UNLISTED_LEADER, precedence=Precedence.APPLICATION
    ),
)
