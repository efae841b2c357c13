"""Contract tests for compare-and-swap and locks, where only one of several clients may succeed."""

from __future__ import annotations

import secrets

from raftfleet.systems.protocol import Ack, CasMismatch

from .base import TIMEOUT, ContractBase, awake, breach, part
from .writes import Entries, WriteContract

__all__ = ["SharedUseContract"]


class SharedUseContract(ContractBase):
    """Tests the compare-and-swap and lock results on which the consistency checks rely."""

    entries = WriteContract.entries

    def test_of_several_swaps_only_one_wins(self, entries: Entries) -> None:
        """Check that a compare-and-swap succeeds only with the current value, through any node."""
        system, accesses = entries.cluster.system, entries.cluster.accesses
        swaps, key = part(system.swaps, "swaps", system), f"{entries.prefix}swap"
        entries.made[key] = "register"
        said = {
            name: swaps.swap(at, key, None, name, timeout=TIMEOUT) for name, at in accesses.items()
        }
        won = [name for name, one in said.items() if isinstance(one, Ack)]
        if won != [entries.nodes[0]]:
            breach("Swaps.swap", f"a key that is created through each node in turn: {said}")
        if swaps.replaces:
            at = accesses[entries.nodes[-1]]
            wrong = swaps.swap(at, key, "another", "1", timeout=TIMEOUT)
            right = swaps.swap(at, key, won[0], "2", timeout=TIMEOUT)
            if isinstance(wrong, Ack) or not isinstance(right, Ack):
                breach("Swaps.swap", f"{won[0]!r} is replaced by who expects it, and no other")

    def test_a_lock_has_one_holder_until_it_is_given_back(self, entries: Entries) -> None:
        """Check that a lock has one holder at a time, who can renew and release it through any node."""
        system, accesses = entries.cluster.system, entries.cluster.accesses
        locks = part(system.locks, "locks", system)
        awake(entries.cluster)
        lock, first, second = f"{entries.prefix}lock", *(secrets.randbits(60) + 1 for _ in range(2))
        one, *_, other = accesses.values()
        steps = [
            ("the first client takes it", locks.take(one, lock, first, timeout=TIMEOUT), Ack),
            (
                "another one is refused",
                locks.take(other, lock, second, timeout=TIMEOUT),
                CasMismatch,
            ),
            ("the first renews it", locks.renew(other, lock, first, timeout=TIMEOUT), Ack),
            ("the first gives it back", locks.release(other, lock, first, timeout=TIMEOUT), Ack),
            ("the other one takes it", locks.take(other, lock, second, timeout=TIMEOUT), Ack),
            ("the first has lost it", locks.renew(one, lock, first, timeout=TIMEOUT), CasMismatch),
            ("the other gives it back", locks.release(one, lock, second, timeout=TIMEOUT), Ack),
        ]
        for what, said, wanted in steps:
            if not isinstance(said, wanted):
                breach("Locks", f"{what}: {said}")
