"""Reads a cluster's `accepted_failures` from the inventory and from `raftfleet.toml`."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

from msgspec.structs import replace

from raftfleet.checks import ALIASES, CHECKS, canonical_names
from raftfleet.drill_names import DRILL_ALIASES, drill_id
from raftfleet.errors import UsageError
from raftfleet.journal.events import DrillStarted, FailuresAccepted
from raftfleet.journal.events.drills import Acceptance
from raftfleet.messages import warn

from .acceptances import AcceptanceList
from .raftfleet_toml import project_settings

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Mapping

    from raftfleet.errors import Mark
    from raftfleet.journal import Recorder

    from .fleet import Fleet

__all__ = ["accepted_failures", "parse_acceptances", "record_accepted_failures"]

_FAILURES: Final = AcceptanceList("accepted_failures", "drill", ("check",))


def accepted_failures(fleet: Fleet, drills: Collection[str] = ()) -> tuple[Acceptance, ...]:
    """Return the known failures of a cluster. Each has to name one of ``drills``, if given."""
    variables = fleet.variables(next(iter(fleet.hosts.values())))
    accepted = list(parse_acceptances(variables.get("accepted_failures") or (), drills, None))
    if table := project_settings(Path()).table_of(fleet.cluster_names):
        accepted += parse_acceptances(table.accepted_failures, drills, table.mark)
    return tuple(accepted)


def parse_acceptances(
    entries: Any, drills: Collection[str], mark: Mark | None
) -> Iterator[Acceptance]:
    """Parse the entries of `accepted_failures`, and raise `SourceError` if one is invalid.

    Each entry has to name one of ``drills``, or its alias. Without ``drills``, any name is kept as
    it is. ``mark`` is the file position to show in an error if ``entries`` carries no position.
    """
    choices = ({"drill": [*drills, *DRILL_ALIASES]} if drills else {}) | {
        "check": [*CHECKS, *ALIASES]
    }
    for entry in _FAILURES.entries(entries, choices, mark):
        name = str(entry["drill"])
        yield Acceptance(
            drill=drill_id(name, drills) if drills else name,
            reason=str(entry["reason"]),
            expires=entry["expires"],
            check=canonical_names([str(entry.get("check") or "")])[0],
        )


def record_accepted_failures(
    fleet: Fleet, recorder: Recorder, drill_ids: Mapping[str, str]
) -> None:
    """Record the known failures in a run's journal. An invalid entry only causes a warning.

    An entry can name a playbook instead of its drill. ``drill_ids`` maps such names to drill IDs.
    """
    try:
        entries = accepted_failures(fleet)
    except UsageError as error:
        warn(f"no failure is treated as accepted: {error}")
        return
    if entries:
        started = {event.drill: event.drill for event in recorder.journal().of(DrillStarted)}
        ids = {**DRILL_ALIASES, **started, **drill_ids}
        by_id = (replace(entry, drill=ids.get(entry.drill, entry.drill)) for entry in entries)
        recorder.record(FailuresAccepted(entries=tuple(by_id)))
