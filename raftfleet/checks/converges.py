"""`converges`: when the drill ends, all nodes must agree on the state of every Raft group.

The state comprises the leader, the term, the voters and the applied index. Comparing indices at
one instant proves nothing: they differ while writes continue, and may be equal by chance. Each
node must instead have applied the entries that existed a few seconds before the end.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from raftfleet.analysis.log_evidence import missing
from raftfleet.analysis.spans import overlapping
from raftfleet.journal import events as ev
from raftfleet.journal.agreement import SETTLES, group_disagreements
from raftfleet.journal.cluster_state import ProcessState

from .finding import Check, Finding, Severity

if TYPE_CHECKING:
    from collections.abc import Iterator

    from raftfleet.analysis.drill import DrillFacts
    from raftfleet.journal.agreement import Disagreement

__all__ = ["CONVERGES"]

_NAME = "converges"


def _judge(window: DrillFacts) -> Iterator[Finding]:
    cluster_state = window.after
    nodes = [
        name for name, node in cluster_state.nodes.items() if node.process is not ProcessState.DOWN
    ]
    if not nodes:
        yield Finding(_NAME, Severity.GAP, "no node was up when the drill ended")
        return
    settles = min(SETTLES, window.end - window.start)
    # A missing log may share its cause, such as a full disk, with a node that applies no entries.
    logs = {one.node: missing(one) for one in window.logs if isinstance(one, ev.LogMissing)}
    for group in cluster_state.groups:
        found = group_disagreements(cluster_state, group, nodes, now=window.end, settles=settles)
        for one in found:
            node = one.nodes[0] if len(one.nodes) == 1 else None
            severity = Severity.VIOLATION if _proven(window, one, settles) else Severity.GAP
            text = f"{one.text}; {logs[node]}" if node in logs else one.text
            yield Finding(_NAME, severity, text, node, group, window.end)
    if not cluster_state.groups:
        yield Finding(
            _NAME, Severity.GAP, "no Raft group was observed, so convergence cannot be checked"
        )
    if len(nodes) == 1:
        yield Finding(
            _NAME,
            Severity.GAP,
            f"only {nodes[0]} was up when the drill ended, so convergence cannot be checked",
        )


def _proven(window: DrillFacts, one: Disagreement, settles: float) -> bool:
    """Return whether a disagreement persisted between responsive, connected nodes."""
    cluster_state = window.after
    known = {
        name for name in one.nodes if cluster_state.process_state(name) is not ProcessState.UNKNOWN
    }
    known -= {name for name in one.nodes if window.blind_spots.at_end(name)}
    for gaps in (window.blind_spots.nodes, window.blind_spots.hosts):
        known -= set(overlapping(gaps, window.end - settles, window.end))
    return (
        not window.cut
        and cluster_state.leader(one.group or "") is not None
        and window.end - one.since > settles
        and known - cluster_state.isolated.keys() == set(one.nodes)
    )


CONVERGES = Check(_NAME, _judge)
