"""The exception with which a reader reports that a fact cannot be read."""

from __future__ import annotations

from typing import Final

from raftfleet.journal.audit import Unknown

__all__ = ["ROOT", "UnknownFactError"]

ROOT: Final = "root, or `ansible_become` with sudo for all commands"


class UnknownFactError(Exception):
    """A fact cannot be read. Everything that depends on it is then unknown, never a default."""

    def __init__(self, reason: str, needs: str = "") -> None:
        super().__init__(reason)
        self.unknown = Unknown(reason, needs)
