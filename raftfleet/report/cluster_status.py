"""The table of `raftfleet status`: the state that each node reports for each Raft group."""

from __future__ import annotations

from typing import TYPE_CHECKING

from raftfleet.journal import ProcessState, disagreement
from raftfleet.journal.agreement import format_voters

from .terminal import Terminal
from .text import aligned

if TYPE_CHECKING:
    from collections.abc import Iterator

    from raftfleet.journal import ClusterState

__all__ = ["show_cluster_state"]

_HEAD = ("node", "process", "group", "role", "leader", "term", "applied", "log", "voters")
_COLOURS = {ProcessState.ALIVE: "green", ProcessState.DOWN: "red", ProcessState.UNKNOWN: "yellow"}


def show_cluster_state(cluster_state: ClusterState, terminal: Terminal | None = None) -> None:
    """Print a table of each node's Raft status, and whether all nodes report the same state."""
    out = terminal or Terminal()
    rows = [row for name in sorted(cluster_state.nodes) for row in _rows(cluster_state, name)]
    lines = aligned([_HEAD, *rows])
    out.line(lines[0], "bold")
    for row, line in zip(rows, lines[1:], strict=True):
        out.line(line, _COLOURS.get(ProcessState(row[1]) if row[1] else ProcessState.ALIVE, ""))
    for name, node in sorted(cluster_state.nodes.items()):
        for group, observation in sorted(node.groups.items()):
            if observation.status.alarms:
                out.line(
                    f"{name} reports alarms in {group}: {', '.join(observation.status.alarms)}",
                    "red",
                )
            if observation.status.cannot_lead:
                out.line(
                    f"{name} cannot become leader of {group}: {observation.status.cannot_lead}"
                )
    trouble = disagreement(cluster_state, nodes=cluster_state.nodes)
    if trouble is None:
        out.line("all agree", "green")
    else:
        out.line(f"not in agreement: {trouble}", "yellow")


def _rows(cluster_state: ClusterState, name: str) -> Iterator[tuple[str, ...]]:
    first = (name, str(cluster_state.process_state(name)))
    node = cluster_state.node(name)
    if not node.groups:
        yield (*first, *[""] * (len(_HEAD) - 2))
    for number, (group, observation) in enumerate(sorted(node.groups.items())):
        status = observation.status
        yield (
            name if number == 0 else "",
            first[1] if number == 0 else "",
            group,
            "not ready"
            if status.not_ready
            else "witness"
            if status.witness
            else _shown(status.role),
            _shown(status.leader),
            _shown(status.term),
            _shown(status.last_applied),
            _shown(status.last_log),
            format_voters(status.voters) if status.voters else "?",
        )


def _shown(value: object) -> str:
    return "?" if value is None else str(value)
