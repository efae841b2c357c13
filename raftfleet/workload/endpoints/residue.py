"""Finds and deletes the keys that interrupted runs wrote through client endpoints."""

from __future__ import annotations

from contextlib import suppress
from dataclasses import replace
from typing import TYPE_CHECKING

from raftfleet.errors import JournalError
from raftfleet.journal import endpoint_events as ev
from raftfleet.journal import list_runs, runs_of
from raftfleet.journal.events import DrillStarted
from raftfleet.journal.reader import journal_of, parse_journal, unpacked
from raftfleet.record import Record

from .connection import Connector
from .traffic import remove_keys
from .writer import CONNECTIONS, possible_keys

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence
    from pathlib import Path

    from raftfleet.journal import Journal

    from .settings import Endpoint

__all__ = ["EndpointResidue", "find_endpoint_residue"]


class EndpointResidue(Record, frozen=True):
    """The keys that the earlier run ``run`` may have written through an endpoint and not deleted."""

    run: str
    endpoint: Endpoint
    prefix: str
    keys: Sequence[str]

    def remove(self) -> ev.EndpointKeysRemoved:
        """Delete the keys through the endpoint, and return the result as a journal event."""
        endpoint = self.endpoint
        connector = Connector(endpoint.client, lambda _: None, endpoint.transport)
        return remove_keys(replace(endpoint.target, prefix=self.prefix), connector, self.keys)


def find_endpoint_residue(runs: Path, endpoints: Sequence[Endpoint]) -> Iterator[EndpointResidue]:
    """Yield the keys that earlier runs left behind these endpoints, according to their journals.

    ``runs`` is the directory that contains the run directories. Keys that a run kept on purpose, or
    that a later run deleted, are omitted.
    """
    known = {(endpoint.name, endpoint.shown_address): endpoint for endpoint in endpoints}
    journals = dict(_journals(runs)) if endpoints else {}
    removed = {
        event.prefix
        for journal in journals.values()
        for event in journal.of(ev.EndpointKeysRemoved)
        if not event.reason
    }
    for run, journal in journals.items():
        for event in journal.of(ev.EndpointDescribed):
            endpoint = known.get((event.endpoint, event.address))
            drills = [drill for drill in journal.of(DrillStarted) if drill.seq < event.seq]
            if endpoint and drills and not drills[-1].keep_data and event.prefix not in removed:
                written = [write.key for write in journal.of(ev.EndpointWrite)]
                if any(key.startswith(event.prefix) for key in written):
                    keys = [k for c in CONNECTIONS for k in possible_keys(event.prefix, c, written)]
                    yield EndpointResidue(run, endpoint, event.prefix, keys)


def _journals(runs: Path) -> Iterator[tuple[str, Journal]]:
    """Yield (run name, journal) for each run whose set-ups and clean-ups of endpoints do not match."""
    for directory in (run for entry in list_runs(runs) for run in runs_of(entry)):
        with suppress(JournalError, OSError):  # a corrupt journal cannot identify its keys
            file = journal_of(directory)
            raw = unpacked(file.read_bytes(), file)
            removals = [part.partition(b"\n")[0] for part in raw.split(b'"endpoint.removed"')[1:]]
            if raw.count(b'"endpoint.described"') != sum(b'"reason"' not in r for r in removals):
                yield directory.name, parse_journal(raw, file, live=True)
