"""The result lines `logs` and `node list`, which summarize the analysis of each node."""

from collections.abc import Iterator, Sequence

from raftfleet.judge.verdict import Verdict
lazy from raftfleet.judge.verdict.log_analysis import NodeAnalysis

from .rows import ResultRow

__all__ = ["analysis_rows"]


def analysis_rows(nodes: Sequence[NodeAnalysis]) -> Iterator[ResultRow]:
    """Yield a line for each node, and one that states whether all node lists are complete."""
    for node in nodes:
        cpu = "not measured" if node.cpu is None else f"{node.cpu:.0%}"
        counts = f"{node.errors} ERROR, {node.warnings} WARN ({node.unexplained} unexplained)"
        text = f"{node.node}: {'at least ' * (not node.is_complete)}{counts}; CPU at rest {cpu}"
        is_clean = node.is_complete and not node.unexplained
        yield ResultRow("logs", text, Verdict.PASS if is_clean else Verdict.INCONCLUSIVE)
    problems = [
        f"{n.node} omits {', '.join(n.missing_peers)}"
        if n.missing_peers
        else f"that of {n.node} is unknown"
        for n in nodes
        if n.missing_peers != ()
    ]
    if problems:
        yield ResultRow("node list", "; ".join(problems), Verdict.INCONCLUSIVE)
    elif nodes:
        yield ResultRow("node list", f"every node lists all {len(nodes)} nodes")
