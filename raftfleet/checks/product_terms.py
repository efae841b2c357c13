"""Adapt the wording of findings to products that do not use Raft."""

from __future__ import annotations

from typing import TYPE_CHECKING

from msgspec.structs import replace

if TYPE_CHECKING:
    from collections.abc import Sequence

    from raftfleet.journal import ClusterState

    from .finding import Finding

__all__ = ["in_product_terms"]

_WITHOUT_RAFT = {
    "Raft group": "replication group",
    "Raft log": "log",
    "Raft status": "replication status",
}


def in_product_terms(
    cluster_state: ClusterState, findings: Sequence[Finding]
) -> tuple[Finding, ...]:
    """Return the findings without Raft's terms, if a coordinator chooses the leader or there is none."""
    if not (cluster_state.votes.elsewhere or cluster_state.leaderless):
        return tuple(findings)
    return tuple(
        replace(finding, message=_reworded(finding.message), hint=_reworded(finding.hint))
        for finding in findings
    )


def _reworded(text: str) -> str:
    for raft_term, general_term in _WITHOUT_RAFT.items():
        text = text.replace(raft_term, general_term)
    return text
