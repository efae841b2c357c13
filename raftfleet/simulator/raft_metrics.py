"""A Raft group's openraft metrics, in the format of the broker's `ClusterStatus` call."""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from .raft_core import Core
    from .values import Json

__all__ = ["metrics_of"]


def metrics_of(core: Core, applied: int, *, quorum_ack_age: int | None, stopped: bool) -> Json:
    """Return a Raft group's status, such as its term, leader and log indexes, as JSON values.

    ``quorum_ack_age`` is the time in milliseconds since a quorum last acknowledged the leader. It
    is reported only by a leader.
    """
    last_applied = core.log.position(applied)
    position, membership = core.log.membership
    return {
        "running_state": {"Ok": None},
        "id": core.node,
        "current_term": core.vote.term,
        "vote": core.vote.status(),
        "last_log_index": core.log.next - 1 if core.log.last else None,
        "last_applied": last_applied.status() if last_applied else None,
        "snapshot": core.snapshot.last.status() if core.snapshot else None,
        "purged": core.log.purged.status() if core.log.purged else None,
        "state": "Shutdown" if stopped else core.role,
        "current_leader": core.leader,
        "millis_since_quorum_ack": quorum_ack_age if core.leadership else None,
        "membership_config": {
            "log_id": position.status() if position else None,
            "membership": membership.status(),
        },
        "replication": _replication(core),
    }


def _replication(core: Core) -> Json:
    """Return each node's last matched log ID, or None if this node is not the leader."""
    if core.leadership is None:
        return None
    matched = {core.node: core.log.next - 1}
    matched.update((peer, p.matched) for peer, p in core.leadership.followers.items())
    at = {node: core.log.position(matched[node]) for node in sorted(matched)}
    return {str(node): position.status() if position else None for node, position in at.items()}
