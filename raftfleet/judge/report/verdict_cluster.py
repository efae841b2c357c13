"""The verdict's line `cluster`, which states how a run left the cluster."""

from typing import Final

from raftfleet.domain.claims import UnknownClaim, Violated
from raftfleet.judge.analysis.final_state import Condition, FinalState
from raftfleet.judge.verdict import Verdict
from raftfleet.util.redaction import one_line

from .rows import Place, ResultRow
from .text import shortened

__all__ = ["CLUSTER", "cluster_rows"]

CLUSTER: Final = "cluster"
"""The label of the line."""
_SYMPTOM: Final = 90


def cluster_rows(
    state: FinalState | None, *, in_series: bool = False, with_symptom: bool = True
) -> list[ResultRow]:
    """Return the line for a run with drills. It is urgent if the user has to restore the cluster."""
    if state and state.is_running:
        text = "the run is STILL IN PROGRESS, so these results are not final"
        if names := _named(state):
            text += f"; it will undo {names} itself"
        return [
            ResultRow(
                CLUSTER, one_line(text), Verdict.INCONCLUSIVE, urgent=True, place=Place.CLUSTER
            )
        ]
    if state is None or state.is_observed_only:
        return []
    health, verdict = _health(state, with_symptom=with_symptom)
    commands = " and ".join(f"`{command}`" for command in state.next_commands)
    if state.removes_hosts and (state.is_left_down or state.active_faults):
        faults = "the demo ends by removing its hosts"
    elif state.condition is Condition.DOWN:
        faults = f"{commands} starts it"
    elif commands:
        faults = f"{_named(state) or 'a fault'} can STILL BE ACTIVE: run {commands}"
        verdict = Verdict.worst([verdict, Verdict.INCONCLUSIVE])
    else:
        faults = (
            "no fault is active" if state.has_injected or in_series else "no fault was injected"
        )
    text = one_line(f"{health}; {faults}")
    return [
        ResultRow(
            CLUSTER, text, verdict, urgent=state.needs_action, brief=text, place=Place.CLUSTER
        )
    ]


def _named(state: FinalState) -> str:
    return " and ".join(f"the {fault}" for fault in state.active_faults)


def _health(state: FinalState, *, with_symptom: bool) -> tuple[str, Verdict]:
    name, health = state.cluster or "the cluster", state.health
    if state.condition is Condition.DOWN:
        return f"{name} is DOWN as planned", Verdict.INCONCLUSIVE
    if isinstance(health, Violated):
        symptom = f": {shortened(health.problem, _SYMPTOM)}" * with_symptom
        return f"{name} is NOT healthy{symptom}", Verdict.FAIL
    if isinstance(health, UnknownClaim):
        reason = shortened(health.reason, _SYMPTOM)
        return f"the health of {name} is unknown: {reason}", Verdict.INCONCLUSIVE
    if state.damage:
        damage = shortened(state.damage, _SYMPTOM) if with_symptom else "degraded"
        return f"{name} is up, but {damage}", Verdict.FAIL
    if state.condition is Condition.UP:
        return f"{name} is up and its nodes agree", Verdict.INCONCLUSIVE
    leader = f", leader {state.leader}" if state.leader else ""
    text = f"{name} is healthy ({health.evidence} up{leader})"
    if state.delayed:
        text += (
            f", apart from delayed replicas, which were not verified: {', '.join(state.delayed)}"
        )
    return text, Verdict.PASS
