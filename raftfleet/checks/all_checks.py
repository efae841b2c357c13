"""The registry of all checks, by the names that playbooks use in `expects:`."""

from __future__ import annotations

from typing import TYPE_CHECKING

from .acknowledged_by_majority import ACKNOWLEDGED_BY_MAJORITY
from .api_servers import API_SERVERS
from .broker_recovery import DELIVERY_SAMPLE, REPLICAS_IN_SYNC
from .bystanders_alive import BYSTANDERS_ALIVE
from .cache_agrees import CACHE_AGREES
from .converges import CONVERGES
from .endpoints import ENDPOINTS
from .exits_graceful import EXITS_GRACEFUL
from .failover_in_interval import FAILOVER_IN_INTERVAL
from .latency import LATENCY
from .leader_moves import LEADER_MOVES
from .leader_steps_down import LEADER_STEPS_DOWN
from .leader_undisturbed import LEADER_UNDISTURBED
from .linearizable import READS_AND_WRITES_IN_ORDER
from .locks_hold import LOCKS_HOLD
from .logs_clean import LOGS_CLEAN
from .membership_agrees import MEMBERSHIP_AGREES
from .membership_unchanged import MEMBERSHIP_UNCHANGED
from .message_flow import MESSAGE_FLOW
from .message_integrity import (
    MESSAGE_OFFSETS,
    MESSAGE_ORDER,
    NO_DUPLICATE_MESSAGES,
    NO_PHANTOM_MESSAGES,
)
from .messages_delivered import MESSAGES_DELIVERED
from .monotonic import APPLIED_MONOTONIC, APPLIED_WITHIN_LOG, TERMS_MONOTONIC
from .no_alarms import NO_ALARMS
from .no_busy_loop import NO_BUSY_LOOP
from .node_list_complete import NODE_LIST_COMPLETE
from .one_leader_per_term import ONE_LEADER_PER_TERM
from .planned_operations import MAINTENANCE_COMPLETES, SWITCHOVER_COMPLETES
from .probes import PROBES
from .progress import PROGRESS
from .reads_current import READS_CURRENT
from .rejoins import REJOINS
from .replicas_equal import STORES_EQUAL
from .split_brain import SPLIT_BRAIN
from .split_votes import SPLIT_VOTES
from .starts import STARTS
from .upgraded import UPGRADED
from .watches_complete import WATCHES_COMPLETE
from .writes_survive import WRITES_SURVIVE

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

    from .finding import Check

__all__ = ["ALIASES", "CHECKS", "canonical_names"]

CHECKS: Mapping[str, Check] = {
    check.name: check
    for check in (
        STARTS,
        UPGRADED,
        SWITCHOVER_COMPLETES,
        MAINTENANCE_COMPLETES,
        EXITS_GRACEFUL,
        MEMBERSHIP_AGREES,
        MEMBERSHIP_UNCHANGED,
        ONE_LEADER_PER_TERM,
        TERMS_MONOTONIC,
        APPLIED_MONOTONIC,
        APPLIED_WITHIN_LOG,
        LEADER_MOVES,
        LEADER_UNDISTURBED,
        LEADER_STEPS_DOWN,
        FAILOVER_IN_INTERVAL,
        SPLIT_VOTES,
        SPLIT_BRAIN,
        PROGRESS,
        API_SERVERS,
        PROBES,
        ENDPOINTS,
        MESSAGE_FLOW,
        DELIVERY_SAMPLE,
        REPLICAS_IN_SYNC,
        REJOINS,
        CONVERGES,
        STORES_EQUAL,
        WRITES_SURVIVE,
        MESSAGES_DELIVERED,
        MESSAGE_OFFSETS,
        NO_PHANTOM_MESSAGES,
        NO_DUPLICATE_MESSAGES,
        MESSAGE_ORDER,
        ACKNOWLEDGED_BY_MAJORITY,
        READS_CURRENT,
        READS_AND_WRITES_IN_ORDER,
        LOCKS_HOLD,
        WATCHES_COMPLETE,
        CACHE_AGREES,
        NODE_LIST_COMPLETE,
        BYSTANDERS_ALIVE,
        NO_ALARMS,
        LATENCY,
        NO_BUSY_LOOP,
        LOGS_CLEAN,
    )
}
"""All checks by name, in the order in which their findings are shown."""

ALIASES: Mapping[str, str] = {
    "election-safety": ONE_LEADER_PER_TERM.name,
    "failover-time": FAILOVER_IN_INTERVAL.name,
    "linearizable": READS_AND_WRITES_IN_ORDER.name,
    "mutual-exclusion": LOCKS_HOLD.name,
    "no-lost-writes": WRITES_SURVIVE.name,
    "no-stale-reads": READS_CURRENT.name,
    "no-unexpected-exits": BYSTANDERS_ALIVE.name,
    "replicas-equal": STORES_EQUAL.name,
    "stable-leader": LEADER_UNDISTURBED.name,
    "write-availability": PROGRESS.name,
}
"""Conventional names that input may use for checks. Output always uses the names in `CHECKS`."""


def canonical_names(names: Iterable[str]) -> tuple[str, ...]:
    """Return the check names with aliases resolved and duplicates removed, in order."""
    return tuple(dict.fromkeys(ALIASES.get(name, name) for name in names))
