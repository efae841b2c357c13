"""Undoes what a dead run left behind, from records on the hosts; no journal is needed."""

from __future__ import annotations

import threading
from typing import TYPE_CHECKING

from raftfleet.clock import Deadline
from raftfleet.errors import LockHeldError
from raftfleet.record import Record

from .host_shell import plain
from .lock_holder import Holder, LockStatus

if TYPE_CHECKING:
    from raftfleet.clock import Clock

    from .host_shell import HostShell, Reply
    from .lock import ClusterLock

__all__ = ["Leftover", "leftovers", "take_over"]

_TIMEOUT = 10.0
_LOOK_AGAIN = 0.5
_RENEWED = 0.5
_LONGER = 5.0


class Leftover(Record, frozen=True):
    """A node that the run ``by`` stopped and did not start again.

    ``removed``: it also removed the node from its cluster, so starting it is not enough. ``fault``:
    instead of stopping the node it did this to it, for example ``pause-1f2e3d4c``. ``dependents`` are
    the systemd units that have to be active again together with the node.
    """

    node: str
    by: Holder
    removed: bool = False
    fault: str = ""
    dependents: tuple[str, ...] = ()

    @property
    def kind(self) -> str:
        """The kind of its fault."""
        return self.fault.rpartition("-")[0]

    @property
    def is_stop(self) -> bool:
        """Whether it was only stopped."""
        return not (self.removed or self.fault)

    def describe(self) -> str:
        """Return what was done to it, and by whom."""
        if self.fault:
            return f"{self.node} still had a {self.kind} from {self.by}"
        did = "removed from its cluster" if self.removed else "stopped"
        units = f" (dependent units: {', '.join(self.dependents)})" if self.dependents else ""
        return f"{self.node} was {did} for the time being by {self.by}{units}"


def leftovers(shell: HostShell) -> list[Leftover]:
    """Return what runs left of a node's; raise a `RaftfleetError` when its host does not answer."""
    reply = shell.ask("leftover.sh", timeout=_TIMEOUT, home=str(shell.node.home))
    node = shell.node.name
    found = [
        Leftover(node, _holder(reply, f"armed.{fault}"), fault=fault)
        for fault in map(plain, reply.all("fault"))
    ]
    for record in ("removed", "undo"):
        if f"{record}.run" in reply:
            by, units = _holder(reply, record), tuple(map(plain, reply.all("dependent")))
            return [*found, Leftover(node, by, record == "removed", dependents=units)]
    return found


def _holder(reply: Reply, record: str) -> Holder:
    return Holder(**{f: plain(reply.last(f"{record}.{f}")) for f in Holder.__struct_fields__})


def take_over(lock: ClusterLock, clock: Clock, *, stop: threading.Event | None = None) -> str:
    """Take the cluster lock from a dead run; return whose it was, nothing if it was free or expired.

    A holder whose process cannot be checked is dead if it does not renew its lock before the lock
    expires. Raises `LockHeldError` as soon as the lock is renewed: then its holder is alive, and
    nothing is changed.
    """
    deadline = Deadline.after(lock.ttl + _LONGER, clock)
    first = _expiries(lock)
    while True:
        try:
            before = lock.acquire(timeout=0, stop=stop)
        except LockHeldError:
            now = _expiries(lock)
            renewed = any(now[one] > first[one] + _RENEWED for one in now.keys() & first.keys())
            if renewed or deadline.passed or (stop is not None and stop.is_set()):
                raise
            first = now | first
        else:
            return before if first else ""
        turn = threading.Condition()
        with turn:
            clock.wait(turn, min(_LOOK_AGAIN, deadline.left))


def _expiries(lock: ClusterLock) -> dict[tuple[str, str], float]:
    """Return when the lock will expire, for each host and token: seconds of the host's boot clock.

    The remaining seconds would not do: read as often as the lock is renewed, they do not change.
    """
    return {
        (host, seen.token): seen.now / 100 + seen.left
        for host, seen in lock.look().items()
        if isinstance(seen, LockStatus) and seen.held
    }
