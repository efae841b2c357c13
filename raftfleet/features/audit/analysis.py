"""Checks in the journal whether a drill met the conditions of a known defect."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from raftfleet.domain.failover_causes import SWITCHOVER
from raftfleet.journal.values import Role

if TYPE_CHECKING:
    from raftfleet.judge.analysis.drill import DrillFacts

    from .events import DefectSuspected

__all__ = ["exposed_nodes"]

_KINDS: Final = {
    "raft_clock_jump": ("clock-jump",),
    "raft_cpu_load": ("cpu-load",),
    "raft_disk": ("slow-disk", "hanging-disk", "failing-disk"),
    "raft_fill_disk": ("fill-disk",),
    "raft_kill": ("kill",),
    "raft_partition": ("partition", "partition-in", "partition-out", "blackhole"),
    "raft_pause": ("pause",),
    "raft_power_off": ("power-off",),
    "raft_reset_host": ("power-off",),
    "raft_slow_link": ("slow-link",),
    "raft_stop": ("stop",),
}
"""The faults and downtimes that the journal records for each task module. Others can cause any."""


def exposed_nodes(drill: DrillFacts, defect: DefectSuspected) -> frozenset[str]:
    """Return the nodes whose violations the defect can explain. There are none if it was not triggered."""
    everyone, requires = frozenset(drill.after.nodes), defect.requires
    is_any_kind = not (defect.faults and _KINDS.keys() >= {*defect.faults})
    if is_any_kind and not requires:
        return everyone
    kinds = {kind for module in defect.faults for kind in _KINDS.get(module, ())}
    periods = [(f.kind, node, f.lo, f.hi) for f in drill.faults for node in f.targets]
    periods += [
        (a.kind, a.node, a.lo, a.hi) for a in drill.absences if drill.start <= a.lo <= drill.end
    ]
    faults = [(node, lo, hi) for kind, node, lo, hi in periods if is_any_kind or kind in kinds]

    def is_trigger(node: str, t: float) -> bool:
        conditions = {
            "all-nodes": everyone <= {name for name, lo, hi in faults if lo <= t <= hi},
            "leader": _was_leader(drill, node, t),
            "in-maintenance": any(
                op.kind != SWITCHOVER and op.node == node and op.lo <= t <= op.hi
                for op in drill.operations
            ),
        }
        return all(holds for name, holds in conditions.items() if name in requires)

    targets = frozenset(node for node, lo, _ in faults if is_trigger(node, lo))
    return everyone if targets and "same-node" not in requires else targets


def _was_leader(drill: DrillFacts, node: str, t: float) -> bool:
    views = (*drill.opening, *drill.status_changes)
    roles = {view.group: view.status.role for view in views if view.node == node and view.t <= t}
    return Role.LEADER in roles.values()
