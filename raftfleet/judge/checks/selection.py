"""Select the checks that decide a drill's verdict: the listed, the safety and the standard checks.

Which standard checks apply depends on the faults that ran, and so is derived from the journal.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final, NamedTuple

from raftfleet.domain.check_names import OF_DATA, SAFETY
from raftfleet.domain.failover_causes import SWITCHOVER
from raftfleet.journal import events as ev
from raftfleet.judge.analysis.data_resets import was_member

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Mapping

    from raftfleet.judge.analysis.drill import DrillFacts

__all__ = [
    "STANDARD",
    "WITH_RANDOM_FAULTS",
    "enforced_checks",
    "has_fault",
    "is_unassisted",
    "ran_task",
    "required_checks",
    "requires_listings",
    "requires_logs",
    "verifies_writes",
]


_IO_ERRORS: Final = ("fill-disk", "failing-disk", "power-off")
_WITHOUT_RELIABLE_LOGS: Final = frozenset(
    {
        "raft_clock_jump",
        "raft_cpu_load",
        "raft_disk",
        "raft_fill_disk",
        "raft_power_off",
        "raft_reboot",
        "raft_reset_host",
        "raft_slow_link",
    }
)
"""The tasks under which a node can log nothing, or lose its log."""
_WITHOUT_NODE_FAULT: Final = frozenset(
    {"raft_lose_store", "raft_maintenance", "raft_stop_store", "raft_switchover"}
)


def has_fault(window: DrillFacts, *kinds: str) -> bool:
    """Return whether a fault whose kind begins with one of ``kinds`` took effect in a drill."""
    return any(fault.kind.startswith(kinds) for fault in window.faults)


def _modules(window: DrillFacts) -> set[str]:
    ran = {result.task for result in window.of(ev.TaskResult) if result.status != "skipped"}
    return {
        task.module for task in window.of(ev.TaskStarted) if task.task in ran and not task.check
    }


def ran_task(window: DrillFacts, module: str) -> bool:
    """Return whether a drill ran a task with this module, other than in check mode."""
    return module in window.derived(_modules)


def requires_logs(modules: Collection[str]) -> bool:
    """Return whether the standard checks need complete logs in a drill with these task modules."""
    return _WITHOUT_RELIABLE_LOGS.isdisjoint(modules)


def requires_listings(modules: Collection[str]) -> bool:
    """Return whether a drill with these task modules needs the adapter's `listing` and `peers`."""
    return _WITHOUT_NODE_FAULT.isdisjoint(modules)


def is_unassisted(window: DrillFacts) -> bool:
    """Return whether a supervisor, and not the drill, decided when a stopped node returned."""
    return has_fault(window, "reboot") or ran_task(window, "raft_crash")


def _stays_up(window: DrillFacts) -> bool:
    return not (window.drill.leaves == "down" and window.drill.allow_quorum_loss)


def verifies_writes(window: DrillFacts) -> bool:
    """Return whether a drill is meant to write data and to read it back."""
    return _stays_up(window) and not window.of(ev.WritesSkipped)


def _always(_window: DrillFacts) -> bool:
    return True


def _stops_gracefully(window: DrillFacts) -> bool:
    asked = any(sent.signal != "KILL" for sent in window.of(ev.NodeSignalled))
    return asked and not has_fault(window, "reboot", *_IO_ERRORS)


def _starts(window: DrillFacts) -> bool:
    may_exit = any(
        process.node in fault.targets and process.began < fault.intended
        for fault in window.faults
        if fault.degrades and fault.kind in _IO_ERRORS
        for process in window.started()
    )
    return bool(window.started() or window.of(ev.NodeStartIntent)) and not may_exit


def _restarts(window: DrillFacts) -> bool:
    members = (was_member(window, process.node, process.began) for process in window.started())
    return any(members) and _starts(window)


def _has_predictable_leader(window: DrillFacts) -> bool:
    """Return whether a drill's faults determine if, and when, the leader has to be replaced."""
    nodes = window.after.nodes.keys()
    return not (
        window.drill.allow_quorum_loss
        or window.drill.evidence.get("leader_returns")
        or window.of(ev.MemberChanged)
        or is_unassisted(window)
        or has_fault(window, "hanging-disk")
        or any(
            fault.degrades
            or (
                fault.kind.startswith("partition")
                and fault.peers
                and nodes - {*fault.targets, *fault.peers}
            )
            for fault in window.faults
        )
    )


def _fails_over(window: DrillFacts) -> bool:
    return bool(window.leadership_changes.departed) and _has_predictable_leader(window)


def _moves_leader(window: DrillFacts) -> bool:
    acted = window.leadership_changes.departed or window.operations_of(SWITCHOVER)
    return bool(acted) and _has_predictable_leader(window)


def _has_known_roles(window: DrillFacts) -> bool:
    # A node that is killed during its start may not have reported its role yet.
    return not any(
        process.ready is None and process.stop_intent and process.stop_intent.signal == "KILL"
        for process in window.started()
    )


def _leaves_minority(window: DrillFacts) -> bool:
    """Return whether running nodes can have been without a quorum, at precisely known times."""
    shrinks = window.after.votes.stopped_leave and _stops_gracefully(window)
    by_stops = window.drill.allow_quorum_loss and not (window.faults or is_unassisted(window))
    return verifies_writes(window) and (has_fault(window, "partition") or by_stops) and not shrinks


class Standard(NamedTuple):
    """When a standard check counts.

    If it ``applies``, a violation fails the drill. If it is also ``conclusive``, missing evidence
    makes the drill inconclusive. ``when`` describes both conditions in the reference.
    """

    when: str = "Always."
    applies: Callable[[DrillFacts], bool] = _always
    conclusive: Callable[[DrillFacts], bool] = _always


def _after_task(module: str) -> Standard:
    return Standard(f"If `{module}` ran.", lambda window: ran_task(window, module))


def _of_listing(standard: Standard) -> Standard:
    return standard._replace(
        when=f"{standard.when} Evidence is not required with a planned operation or a fault of the DCS.",
        conclusive=lambda window: requires_listings(window.derived(_modules)),
    )


_WITH_WRITES: Final = Standard("If the drill writes.", verifies_writes)
_WHILE_UP: Final = Standard("Unless the drill leaves the cluster down.", _stays_up)

STANDARD: Final[Mapping[str, Standard]] = {
    "exits-graceful": Standard(
        "If a node was stopped gracefully, except in a drill with a reboot, a power failure, or a full or failing disk.",
        _stops_gracefully,
    ),
    "leader-moves": Standard(
        "If a node was stopped, paused or partitioned, or after a switchover. Not if either outcome is correct: with "
        "`allow_quorum_loss`, `leader_returns`, a membership change, a partial partition, `raft_crash`, `raft_reboot`, "
        "`raft_kill_process`, a slow link, or a disk, CPU or clock fault.",
        _moves_leader,
        _has_known_roles,
    ),
    "failover-in-interval": Standard("As `leader-moves`, except for a switchover.", _fails_over),
    "leader-undisturbed": Standard(
        "If a node was partitioned or paused. Evidence is required only if no leader failed.",
        lambda window: has_fault(window, "partition", "pause"),
        lambda window: not window.leadership_changes.failovers,
    ),
    "starts": Standard(
        "If a node was started, unless its disk was then filled or made to fail.", _starts
    ),
    "rejoins": Standard(
        "As `starts`, if the node was a member. Evidence is not required with a full or failing disk.",
        _restarts,
        lambda window: not has_fault(window, "fill-disk", "failing-disk"),
    ),
    "converges": _WHILE_UP,
    "membership-agrees": _WHILE_UP,
    "membership-unchanged": Standard(),
    "one-leader-per-term": Standard(),
    "terms-monotonic": Standard(),
    "applied-monotonic": Standard(),
    "applied-within-log": Standard(),
    "bystanders-alive": Standard(),
    "progress": _WITH_WRITES,
    "stores-equal": _WITH_WRITES,
    "writes-survive": _WITH_WRITES,
    "reads-current": _WITH_WRITES,
    "acknowledged-by-majority": Standard(
        "If the drill writes, and partitions nodes or stops them with `allow_quorum_loss`. Evidence is required only for a partition.",
        _leaves_minority,
        lambda window: has_fault(window, "partition"),
    ),
    "cache-agrees": _of_listing(_WITH_WRITES),
    "node-list-complete": _of_listing(_WHILE_UP),
    "logs-clean": Standard(
        "Except with a power failure, or a full or failing disk. Complete logs are not required with a reboot, a slow link, "
        "or a disk, CPU or clock fault.",
        lambda window: not has_fault(window, *_IO_ERRORS),
        lambda window: requires_logs(window.derived(_modules)),
    ),
    "upgraded": _after_task("raft_upgrade"),
    "delivery-sample": _after_task("raft_deliver"),
    "replicas-in-sync": _after_task("raft_replicas"),
}
"""When each of `STANDARD_CHECKS` counts."""
WITH_RANDOM_FAULTS: Final = tuple(
    name
    for name, standard in STANDARD.items()
    if standard.applies in {_always, _stays_up, verifies_writes}
    or name in {"leader-undisturbed", "acknowledged-by-majority", "logs-clean"}
)
"""The standard checks that also hold if faults overlap and end at any time, as in `explore`."""


def _selected(window: DrillFacts) -> dict[str, bool]:
    """Map each check that can fail a drill to whether it also requires evidence."""
    drill = window.drill
    selected = {
        name: standard.conclusive(window)
        for name, standard in STANDARD.items()
        if drill.standard and standard.applies(window)
    }
    selected |= dict.fromkeys((*drill.expects, *drill.forbids), True)
    for name in SAFETY:
        # An observed restore is allowed to lose the writes that followed its backup.
        if drill.run_kind.records_changes or name not in OF_DATA:
            selected.setdefault(name, False)
    return {name: required for name, required in selected.items() if name not in drill.disables}


def enforced_checks(window: DrillFacts) -> tuple[str, ...]:
    """Return the names of the checks whose violations fail a drill."""
    return tuple(window.derived(_selected))


def required_checks(window: DrillFacts) -> tuple[str, ...]:
    """Return the names of the enforced checks without whose evidence a drill is inconclusive."""
    return tuple(name for name, required in window.derived(_selected).items() if required)
