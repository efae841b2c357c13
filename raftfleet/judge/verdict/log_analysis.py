"""Summarizes each node's log, CPU usage and node list, for the drills that expect `returns-to-normal`."""

from collections.abc import Iterable, Iterator

from msgspec.structs import replace

from raftfleet.journal import events as ev
from raftfleet.judge.checks.no_busy_loop import cpu_at_rest
from raftfleet.judge.checks.returns_to_normal import is_listed, missing_peers, unexplained_lines
from raftfleet.util.record import Record
lazy from raftfleet.judge.analysis.drill import DrillFacts

__all__ = ["NodeAnalysis", "analyse_nodes", "combined_analyses"]


class NodeAnalysis(Record, frozen=True):
    """What one node logged during one or more drills, and its state at their end.

    Attributes:
        unexplained: The number of warnings and errors that are not known to be benign.
        is_complete: Whether the whole log was read. Otherwise the counts are lower bounds.
        cpu: The fraction of one core that the node used while all nodes were up, if it was sampled.
        missing_peers: The running nodes that its node list omits, or None if that was not read.
    """

    node: str
    errors: int
    warnings: int
    unexplained: int
    is_complete: bool
    cpu: float | None
    missing_peers: tuple[str, ...] | None


def analyse_nodes(window: DrillFacts) -> Iterator[NodeAnalysis]:
    """Yield the analysis of each node in a drill."""
    if not is_listed(window):
        return
    cpu, peers, unexplained = cpu_at_rest(window), missing_peers(window), unexplained_lines(window)
    for node in window.after.nodes:
        events = [event for event in window.logs if event.node == node]
        tallies = [event for event in events if isinstance(event, ev.LogTally)]
        yield NodeAnalysis(
            node,
            errors=sum(tally.count for tally in tallies if tally.level == "ERROR"),
            warnings=sum(tally.count for tally in tallies if tally.level == "WARN"),
            unexplained=sum(
                lines.count
                for lines in unexplained
                if lines.tally.node == node and lines.tally.level in {"ERROR", "WARN"}
            ),
            is_complete=bool(events) and not any(isinstance(e, ev.LogMissing) for e in events),
            cpu=cpu.get(node),
            missing_peers=peers.get(node),
        )


def combined_analyses(analyses: Iterable[NodeAnalysis]) -> tuple[NodeAnalysis, ...]:
    """Return each node's total counts over consecutive drills, with its state after the last."""
    nodes: dict[str, NodeAnalysis] = {}
    for latest in analyses:
        earlier = nodes.get(latest.node)
        nodes[latest.node] = (
            replace(
                latest,
                errors=earlier.errors + latest.errors,
                warnings=earlier.warnings + latest.warnings,
                unexplained=earlier.unexplained + latest.unexplained,
                is_complete=earlier.is_complete and latest.is_complete,
            )
            if earlier
            else latest
        )
    return tuple(nodes.values())
