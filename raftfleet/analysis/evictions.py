"""Decides whether a cache's eviction explains the test keys that are missing from every node."""

from __future__ import annotations

from typing import TYPE_CHECKING

from raftfleet.journal.history_events import EvictionsRead

if TYPE_CHECKING:
    from .window import Window

__all__ = ["evicted_keys", "eviction_policy"]


def eviction_policy(window: Window) -> str:
    """Return the setting under which the cluster has evicted keys during a drill, or ""."""
    readings = window.of(EvictionsRead)
    return _policy(readings[-1]) if readings else ""


def evicted_keys(window: Window) -> dict[int, frozenset[str]]:
    """Return the missing keys that eviction explains, for each round of reading back."""
    return {e.round: frozenset(e.missing) for e in window.of(EvictionsRead) if _policy(e)}


def _policy(reading: EvictionsRead) -> str:
    """Return the policy if the counters show enough evictions, and no other cause of a loss."""
    evicted, is_partial, policy = 0, False, ""
    for node, old in reading.before.items():
        new = reading.after.get(node)
        is_same = new is not None and new.process == old.process
        is_partial |= old.evicted > 0 and not is_same  # its last evictions were not counted
        if new is None:
            continue
        if new.flushes != (old.flushes if is_same else 0) or (new.replaced_data and not is_same):
            return ""
        if (count := new.evicted - (old.evicted if is_same else 0)) > 0:
            evicted, policy = evicted + count, new.policy
    return policy if is_partial or evicted >= len(reading.missing) else ""
