"""Adapt the wording of findings to products that do not use Raft."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING

from msgspec.structs import replace

from raftfleet.journal.values import describe_group

if TYPE_CHECKING:
    from collections.abc import Sequence

    from raftfleet.journal import ClusterState

    from .finding import Finding

__all__ = ["in_product_terms", "is_whole_cluster"]

_WITHOUT_RAFT = {
    "Raft group": "replication group",
    "Raft log": "log",
    "Raft status": "replication status",
}


def is_whole_cluster(group: str, system: str) -> bool:
    """Return whether a Raft group stands for the whole cluster, so that users have no name for it."""
    return group in {"raft", system}


def in_product_terms(
    cluster_state: ClusterState, findings: Sequence[Finding]
) -> tuple[Finding, ...]:
    """Return the findings in the terms of the product's operators.

    A Raft group that stands for the whole cluster is not named. Raft's terms are replaced if a
    coordinator chooses the leader, or if there is no leader.
    """
    cluster = cluster_state.cluster
    unnamed = [g for g in cluster.groups if is_whole_cluster(g, cluster.system)] if cluster else []
    terms = _WITHOUT_RAFT if cluster_state.votes.elsewhere or cluster_state.leaderless else {}

    def reworded(text: str) -> str:
        for name in map(describe_group, unnamed):
            text = re.sub(rf"{re.escape(name)}(?= )", "the cluster", text.replace(f"{name}: ", ""))
        for raft_term, general_term in terms.items():
            text = text.replace(raft_term, general_term)
        return text

    return tuple(
        replace(finding, message=reworded(finding.message), hint=reworded(finding.hint))
        for finding in findings
    )
