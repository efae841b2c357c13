"""The only interface through which a running drill learns the results of the checks."""

from collections.abc import Callable, Sequence
from typing import Protocol

lazy from raftfleet.journal import Journal
lazy from raftfleet.journal.events import LogTally

__all__ = ["FindViolations", "IsUnproven", "Violation"]


class Violation(Protocol):
    """A violation that no later event can excuse."""

    @property
    def check(self) -> str:
        """The name of the violated check."""

    @property
    def message(self) -> str:
        """The description for the user."""

    @property
    def t(self) -> float | None:
        """When it happened, on the controller's clock."""

    @property
    def rule(self) -> str:
        """The name of the log rule that matched, or ""."""

    @property
    def known_defect(self) -> str:
        """The known or accepted defect that explains it, or ""."""

    @property
    def broken(self) -> tuple[str, ...]:
        """The nodes that cannot recover from it by themselves."""


type FindViolations = Callable[[Journal, Sequence[LogTally]], Sequence[Violation]]
"""Returns the latest drill's violations, given its journal and the log lines that are not in it yet."""
type IsUnproven = Callable[[Journal, str], bool]
"""Returns whether the named check has failed the latest drill, or has made it inconclusive."""
