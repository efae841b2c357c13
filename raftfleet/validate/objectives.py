"""Reads a cluster's limits, such as `max_failover`, and its `accepted_failures`.

Both can be set in the inventory and in `raftfleet.toml`.
"""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

from raftfleet.checks import ALIASES, CHECKS, canonical_names
from raftfleet.drills.declaration import Declaration, with_limits
from raftfleet.session.acceptances import AcceptanceList
from raftfleet.session.raftfleet_toml import project_settings

from .outcomes import Acceptance

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator

    from raftfleet.errors import Mark
    from raftfleet.session import Session

__all__ = ["accepted_failures", "limits_of", "parse_acceptances"]

_FAILURES: Final = AcceptanceList("accepted_failures", "drill", ("check",))


def limits_of(session: Session) -> dict[str, float]:
    """Return the limits of the session's cluster in seconds, such as ``{"failover": 10}``."""
    variables = session.fleet.variables(next(iter(session.fleet.hosts.values())))
    return dict(with_limits(Declaration("", ()), variables, *session.limits).budget)


def accepted_failures(session: Session, drills: Collection[str]) -> tuple[Acceptance, ...]:
    """Return the known failures that the user listed for a cluster under `accepted_failures`.

    They come from the inventory and `raftfleet.toml`. Each has to name one of ``drills``.
    """
    variables = session.fleet.variables(next(iter(session.fleet.hosts.values())))
    accepted = list(parse_acceptances(variables.get("accepted_failures") or (), drills, None))
    if table := project_settings(Path()).table_of(session.fleet.cluster_names):
        accepted += parse_acceptances(table.accepted_failures, drills, table.mark)
    return tuple(accepted)


def parse_acceptances(
    entries: Any, drills: Collection[str], mark: Mark | None
) -> Iterator[Acceptance]:
    """Parse the entries of `accepted_failures`, and raise `SourceError` if one is invalid.

    Each entry has to name one of ``drills``. ``mark`` is the file position to show in an error if
    ``entries`` carries no position of its own.
    """
    choices = {"drill": drills, "check": [*CHECKS, *ALIASES]}
    for entry in _FAILURES.entries(entries, choices, mark):
        yield Acceptance(
            drill=str(entry["drill"]),
            reason=str(entry["reason"]),
            expires=entry["expires"],
            check=canonical_names([str(entry.get("check") or "")])[0],
        )
