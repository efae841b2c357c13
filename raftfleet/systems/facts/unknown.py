"""The exception with which a reader reports that a fact cannot be read."""

from typing import Any, Final

from msgspec.structs import asdict

from raftfleet.domain.audit import Gap, UnknownFact

__all__ = ["ROOT", "UnknownFactError"]

ROOT: Final = "root, or `ansible_become` with sudo for all commands"


class UnknownFactError(Exception):
    """A fact cannot be read. Everything that depends on it is then unknown, never a default.

    Attributes:
        partial: The entries of a list that could be read. A rule can report them, but cannot pass.
    """

    def __init__(
        self,
        reason: str,
        needs: str = "",
        partial: list[Any] | None = None,
        *,
        internal: bool = False,
        gap: Gap = Gap.UNREADABLE,
        timed_out: bool = False,
    ) -> None:
        super().__init__(reason)
        self.unknown, self.partial = UnknownFact(reason, needs, internal, gap, timed_out), partial

    @classmethod
    def because(cls, unknown: UnknownFact, partial: list[Any] | None = None) -> UnknownFactError:
        """Return the error for something that depends on an unknown fact."""
        return cls(partial=partial, **asdict(unknown))
