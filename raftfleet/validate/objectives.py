"""Reads a cluster's limits, such as `max_failover`, and its `accepted_failures`.

Both can be set in the inventory and in `raftfleet.toml`.
"""

from __future__ import annotations

import datetime as dt
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

from raftfleet.checks import ALIASES, CHECKS, canonical_names
from raftfleet.drills.declaration import Declaration, with_limits
from raftfleet.errors import SourceError, nearest
from raftfleet.inventory import mark_of
from raftfleet.session.raftfleet_toml import project_settings

from .outcomes import Acceptance

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator

    from raftfleet.errors import Mark
    from raftfleet.session import Session

__all__ = ["accepted_failures", "limits_of", "parse_acceptances"]

_REQUIRED: Final = ("drill", "reason", "expires")
_HINT: Final = (
    "each entry needs `drill`, `reason` and `expires` (such as 2027-03-31), and can have `check`"
)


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
    if table := project_settings(Path()).clusters.get(session.options.cluster or ""):
        accepted += parse_acceptances(table.accepted_failures, drills, table.mark)
    return tuple(accepted)


def parse_acceptances(
    entries: Any, drills: Collection[str], mark: Mark | None
) -> Iterator[Acceptance]:
    """Parse the entries of `accepted_failures`, and raise `SourceError` if one is invalid.

    Each entry has to name one of ``drills``. ``mark`` is the file position to show in an error if
    ``entries`` carries no position of its own.
    """
    mark = mark_of(entries) or mark
    if not isinstance(entries, list | tuple) or not all(isinstance(e, dict) for e in entries):
        raise SourceError("`accepted_failures` must be a list of mappings", mark, hint=_HINT)
    for entry in entries:
        place = mark_of(entry) or mark
        for key in entry:
            _require_known(key, (*_REQUIRED, "check"), "key", place)
        for key in _REQUIRED:
            if not str(entry.get(key) or "").strip():
                raise SourceError(
                    f"an entry of `accepted_failures` has no `{key}`", place, hint=_HINT
                )
        _require_known(entry["drill"], drills, "drill", place)
        if check := entry.get("check", ""):
            _require_known(check, [*CHECKS, *ALIASES], "check", place)
        yield Acceptance(
            drill=str(entry["drill"]),
            reason=str(entry["reason"]),
            expires=_date(entry["expires"], place),
            check=canonical_names([str(check or "")])[0],
        )


def _require_known(word: object, known: Collection[str], noun: str, mark: Mark | None) -> None:
    if str(word) not in known:
        close = nearest(str(word), known)
        raise SourceError(
            f"`accepted_failures` has the unknown {noun} {str(word)!r}",
            mark_of(word) or mark,
            hint=f"did you mean {close}?" if close else f"choose from {', '.join(known)}",
        )


def _date(value: object, mark: Mark | None) -> dt.date:
    try:
        return dt.datetime.fromisoformat(str(value)).date()
    except ValueError:
        raise SourceError(
            f"`expires` in `accepted_failures` is not a date: {value}",
            mark_of(value) or mark,
            hint="write it as YYYY-MM-DD, for example 2027-03-31",
        ) from None
