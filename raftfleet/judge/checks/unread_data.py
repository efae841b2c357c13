"""Claims about the replicas' data that the read-back of a drill's writes does not cover."""

from collections.abc import Iterator

from raftfleet.domain.claims import UnknownClaim
lazy from raftfleet.judge.analysis.drill import DrillFacts

__all__ = ["unread_data", "unverified_writes"]


def unverified_writes(window: DrillFacts) -> Iterator[UnknownClaim]:
    """Yield a claim for the writes that were evicted or too late, and for each delayed replica."""
    stores = window.stores_checked
    if stores.looked_for and stores.unverified:
        yield UnknownClaim("the last writes", f"{stores.unverified} followed the last read-back")
    if stores.evicted:
        yield UnknownClaim(
            "evicted test keys", f"the cache is full, with `{window.allowed_losses.eviction}`"
        )
    for name, node in sorted(window.after.nodes.items()):
        for status in (observation.status for observation in node.groups.values()):
            if status.delay and status.witness:
                yield UnknownClaim(
                    f"the delayed replica {name}", f"it applies writes {status.delay:,} s late"
                )


def unread_data(window: DrillFacts) -> Iterator[UnknownClaim]:
    """Yield a claim for each of these that was not read: late writes, followers' data and hashes."""
    yield from unverified_writes(window)
    stores = window.stores_checked
    if window.cluster and window.cluster.forwards_reads and stores.lost:
        yield UnknownClaim(
            "replicas", "followers forward reads to the leader", comparison=True, minor=True
        )
    if stores.digests_skipped:
        yield UnknownClaim("hashes", stores.digests_skipped, comparison=True, minor=True)
