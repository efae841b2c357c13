"""The checks of a procedure that `raftfleet observe` watches. Drills do not use them."""

from collections.abc import Callable, Iterator
from typing import Final

from msgspec.structs import replace

from raftfleet.domain.claims import UnknownClaim
from raftfleet.journal import events as ev
from raftfleet.judge.checks.finding import Check, Examines, Finding, Severity
from raftfleet.judge.checks.statuses import STATUSES
from raftfleet.judge.checks.traits import Excuse, Precedence, Stage, Traits
from raftfleet.util.reasons import Cause
lazy from raftfleet.judge.analysis.drill import DrillFacts

from .result import Procedures

__all__ = ["ENDS_HEALTHY", "PROCEDURE_SUCCEEDS", "SAFETY_MARGIN"]

_MOST_OVERLAPS: Final = 5


def _observed(noun: str, count: Callable[[DrillFacts], int]) -> Examines:
    return Examines(
        noun,
        count,
        absent="no procedure was observed",
        configured=lambda drill: drill.procedure,
        action="use `raftfleet observe`",
    )


def _not_of_restores(drill: DrillFacts) -> Iterator[UnknownClaim]:
    if any(started.read_from for started in drill.of(ev.ProcedureStarted)):
        yield UnknownClaim("the source", "a restore is allowed to stop it")


def _succeeds(drill: DrillFacts) -> Iterator[Finding]:
    last = next((line.text for line in reversed(drill.of(ev.ProcedureOutput))), "")
    for ended in drill.of(ev.ProcedureEnded):
        if ended.problem:
            text = f"the procedure {ended.problem}" + (f"; its last line: {last}" if last else "")
            yield Finding(
                PROCEDURE_SUCCEEDS.name, Severity.VIOLATION, text, t=ended.t, has_cause=True
            )


def _ends_healthy(drill: DrillFacts) -> Iterator[Finding]:
    name = ENDS_HEALTHY.name
    for awaited in drill.of(ev.RecoveryAwaited):
        if awaited.problem:
            yield _degraded(drill, awaited)
        if awaited.unobserved:
            text = f"{', '.join(awaited.unobserved)}: not observed, because the inventory does not list this member. Its health and its data were not checked"
            hint = "add its host to the inventory before the procedure, even if it does not run yet"
            yield Finding(
                name,
                Severity.WARNING,
                text,
                hint=hint,
                untested="the inventory is missing a member",
            )
        before, after = len(drill.before.live()), len(awaited.members)
        if after < before and not (awaited.problem or awaited.unobserved):
            text = f"the cluster began with {before} nodes, and ended with {after}"
            yield Finding(name, Severity.WARNING, text, hint="check that this is intended")


def _degraded(drill: DrillFacts, awaited: ev.RecoveryAwaited) -> Finding:
    name = ENDS_HEALTHY.name
    if any(started.read_from for started in drill.of(ev.ProcedureStarted)):
        text = f"the source of the restore is not healthy: {awaited.problem}"
        return Finding(name, Severity.WARNING, text, hint="restart it, if the procedure stopped it")
    lost = {event.host: event for event in drill.of(ev.HostLost)}
    rejected = {host for host, event in lost.items() if Cause.HOST_KEY_REJECTED in event.causes}
    missing = [node for node in awaited.members if node in awaited.excluded]
    unknown, hint = "", ""
    if awaited.undecidable:
        unknown, hint = awaited.problem, "check whether the controller or a host is overloaded"
        if awaited.unobserved:
            hint = "add the hosts of all members to the inventory"
        elif drill.ended and Cause.RECOVERY_UNFINISHED in drill.ended.causes:
            hint = "let the node finish, and raise `raft_recovery_limit` for the next run"
    elif missing and {*missing} <= {*drill.observation_gaps.lost_contact}:
        unknown, hint = (
            "no node responds",
            "check the connection to the hosts with `raftfleet ping`",
        )
    elif missing and {*missing} <= rejected:
        unknown = lost[missing[0]].reason
        hint = "keep the SSH host keys when you rebuild a host, or use host certificates"
    if unknown:
        text = f"it is unknown whether the cluster recovered: {unknown}"
        return Finding(name, Severity.GAP, text, t=awaited.t, hint=hint)
    text = f"the cluster was still degraded {awaited.timeout:g} s after the procedure: {awaited.problem}"
    return Finding(name, Severity.VIOLATION, text, next(iter(missing), None), t=awaited.t)


def _margin(drill: DrillFacts) -> Iterator[Finding]:
    name = SAFETY_MARGIN.name
    for procedure in drill.result(Procedures).observed:
        margin = procedure.margin
        if margin is None or procedure.started.read_from:
            continue
        if margin.spare < 0:
            yield Finding(name, Severity.WARNING, str(margin), t=margin.periods[0][0])
        for overlap in margin.overlaps[:_MOST_OVERLAPS]:
            yield Finding(name, Severity.WARNING, str(overlap), overlap.node, t=overlap.t)


PROCEDURE_SUCCEEDS = Check(
    "procedure-succeeds",
    _succeeds,
    hint="read the procedure's output above, or in report.html",
    examines=_observed("completed procedure", lambda drill: len(drill.of(ev.ProcedureEnded))),
    traits=Traits(Stage.PROCESS, Excuse.HOLE, rank=1),
)
"""`procedure-succeeds`: a command that `raftfleet observe` runs must exit with status 0."""

ENDS_HEALTHY = Check(
    "ends-healthy",
    _ends_healthy,
    hint="raftfleet repaired nothing: see `raftfleet status`. If a node needs more time, raise `--recovery-timeout`. If it was removed for good, pass `--retire NODE`",
    examines=_observed(
        "member", lambda drill: sum(len(e.members) for e in drill.of(ev.RecoveryAwaited))
    ),
    traits=Traits(
        Stage.RECOVERY,
        Excuse.RECOVERY,
        own_node=Excuse.SLOWDOWN,
        rank=5,
        precedence=Precedence.NODE_NOT_BACK,
    ),
)
"""`ends-healthy`: after an observed procedure, all members must run, agree and accept writes.

A removed voter does not have to run, but the cluster must still tolerate a failure if it did before.
A member that the inventory does not list is a warning.
"""

SAFETY_MARGIN = Check(
    "safety-margin",
    _margin,
    hint="wait until each node has rejoined and caught up before the procedure stops the next",
    examines=replace(
        _observed(STATUSES.noun, STATUSES.count), continuous=True, parts=_not_of_restores
    ),
    traits=Traits(Stage.PROCESS, Excuse.HOLE, rank=2),
)
"""`safety-margin` (warning): an observed procedure should stop one node at a time.

It warns of a lost quorum, and of each stop while another member was down or catching up.
"""
