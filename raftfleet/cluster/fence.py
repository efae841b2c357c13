"""The fencing token of the cluster lock, which every command that changes a host must carry."""

from __future__ import annotations

import secrets

from raftfleet.errors import LockLostError

__all__ = ["AFTER_LOSS", "Fence"]

AFTER_LOSS = (
    "this run makes no further changes. To undo its faults, run: raftfleet heal -i INVENTORY"
)


class Fence:
    """The fencing token of one run, and whether the controller still considers it valid.

    Each host also verifies the token before it allows a change. ``roots`` maps each host to the
    directory of its lock record, for commands that run as a different user.
    """

    def __init__(self) -> None:
        self.token = secrets.token_hex(16)
        self.roots: dict[str, str] = {}
        self._closed = "the cluster lock has not been taken"

    def valid_token(self) -> str:
        """Return the token; raise `LockLostError` when it is not valid."""
        if self._closed:
            raise LockLostError(self._closed, hint=AFTER_LOSS)
        return self.token

    def open(self) -> None:
        """Mark the token as valid, after the lock was acquired."""
        self._closed = ""

    def close(self, reason: str) -> None:
        """Mark the token as invalid, so that `valid_token` raises an error with this reason."""
        self._closed = reason
