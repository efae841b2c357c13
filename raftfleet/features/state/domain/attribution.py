"""Decides whether a client has deleted the data that is missing after a fault.

A fault loses data by rolling back or diverging from the replicated log, whereas a client deletes
through that log. A marker that follows the data in the log rules out a rollback. A replica that no
fault has affected rules out a defective restart or snapshot, and so does the product's own record
of the deletion.
"""

from collections.abc import Iterator

from raftfleet.domain.state.data_counts import durable_counts
lazy from raftfleet.domain.state.deletions import DeletionEvidence, Key, ReplicaEvidence
lazy from raftfleet.domain.state.user_data import DataState

__all__ = ["Attribution"]


class Attribution:
    """Applies the evidence of a drill to the apparent losses between two states."""

    def __init__(self, before: DataState, after: DataState, evidence: DeletionEvidence) -> None:
        self._before, self._after, self._evidence = before, after, evidence
        self._old, self._new = ({e.key: e for e in state.objects} for state in (before, after))
        self._lost = {node: {*replica.lost} for node, replica in evidence.replicas.items()}

    def doubt(self, key: Key) -> str:
        """Return why a loss cannot be attributed to a client, or "" if a client has deleted it."""
        return next(self._general_doubts(), "") or next(self._doubts_about(key), "")

    def _general_doubts(self) -> Iterator[str]:
        evidence = self._evidence
        if evidence.commands:
            yield f"{evidence.commands[0]} can have deleted it"
        if not (evidence.marker and evidence.replicas):
            yield "no test write preceded the first fault, so a rollback cannot be ruled out"
        for node, replica in evidence.replicas.items():
            if replica.error:
                yield f"{node} could not be examined: {replica.error}"
            if not replica.has_marker:
                yield f"{node} is also missing a test write from before the first fault"
            for command in (*replica.hooks, *replica.log.callbacks):
                yield f"{command} on {node} can have deleted it"
            if replica.restarted and replica.log.has_seeded and not self._has_counted(replica):
                yield f"the other nodes can have copied their data from {node} after its restart"

    def _doubts_about(self, key: Key) -> Iterator[str]:
        (kind, name), old, replicas = key, self._old.get(key), self._evidence.replicas
        if self._is_logged(key):
            return
        for log in (replica.log for replica in replicas.values()):
            if kind not in log.kinds and log.deletion_lines:
                yield "no server log has a client's request that explains it"
            if log.is_metadata and key in self._new:
                yield "the metadata log does not protect its contents"
            if kind not in log.kinds or name in log.unlogged:
                yield "the replicated log does not protect it"
            if log.drops_empty and old and old.count != 0 and not old.durable:
                yield "the product can remove it together with its last expiring item"
        if not self._is_recorded(key):  # standbys report neither sequence values nor row counts
            yield from self._missing_confirmations(key)

    def _missing_confirmations(self, key: Key) -> Iterator[str]:
        replicas = self._evidence.replicas
        # A node that never had the object cannot show who deleted it.
        holders = self._holders(key) or replicas.keys()
        unaffected = [
            node
            for node, replica in replicas.items()
            if node in holders and not replica.disturbed and key not in replica.lost_earlier
        ]
        if not any(key in self._lost[node] for node in unaffected):
            yield "no replica that the faults did not affect confirms the deletion"
        for node, replica in replicas.items():
            if key not in self._lost[node] and key not in replica.consistent:
                yield f"{node} does not confirm the deletion"

    def _has_counted(self, replica: ReplicaEvidence) -> bool:
        """Return whether the commands that a node has received since its restart explain all losses."""
        remaining = {key: entry.durable or 0 for key, entry in self._new.items()}
        drops = [(old.durable or 0) - remaining.get(key, 0) for key, old in self._old.items()]
        large = [
            n
            for n, old in zip(drops, self._old.values(), strict=True)
            if 2 * n > (old.durable or 0)
        ] or [n for n in drops if n > 0]
        unflushed = sorted(large, reverse=True)[replica.log.flushes :]
        return bool(large) and replica.log.deletions >= sum(unflushed)

    def _is_logged(self, key: Key) -> bool:
        """Return whether a client's request in a server log accounts for the whole loss."""
        old, new = self._old.get(key), self._new.get(key)
        positions = [
            entry.position for entry in self._evidence.logged if old and entry.concerns(old)
        ]
        if not (old and positions):
            return False
        if not new or new.identity != old.identity:
            return 0 in positions
        if old.position is None or new.position is None or new.count is None:
            return False
        return new.position >= old.position and new.position - new.count <= max(positions)

    def _holders(self, key: Key) -> set[str]:
        """Return the nodes that had an object, or no node if it was listed for the whole cluster."""
        if old := self._old.get(key):
            return self._before.holders_of(old)
        if listed := self._before.definitions:
            return {node for node in listed.listed_by if node and key in listed.accounts_on(node)}
        return set()

    def _is_recorded(self, key: Key) -> bool:
        """Return whether the product has counted the deleted items, or a sequence's restart."""
        earlier, later = self._before.definitions, self._after.definitions
        if not (earlier and later):
            return False
        old, new = self._old.get(key), self._new.get(key)
        if not (old and new):
            sequences = (*(earlier.sequences or ()), *(later.sequences or ()))
            return len({s.generation for s in sequences if s.key == key and s.generation}) > 1
        counts = durable_counts(old, new)
        if not counts or earlier.deleted is None or later.deleted is None:
            return False
        deleted = later.deleted.get(old.name, 0)
        if old.epoch == new.epoch:
            deleted -= earlier.deleted.get(old.name, 0)
        return 2 * deleted >= counts.before - counts.after > 0  # the counts are estimates
