"""Reads a history file."""

from collections import Counter, defaultdict
from collections.abc import Iterator
from typing import Final
lazy from pathlib import Path
lazy from sqlite3 import Connection

from msgspec.json import Decoder, decode
from msgspec.structs import replace

from raftfleet.domain.state.settings_state import State, causes
lazy from raftfleet.journal.events import ClusterDescribed

from .database import transaction
from .detection import Detector, Reading, Shift
from .identity import Identity, identity_of
from .model import Acceptance, Change, Cluster, History, Point, Run, Series, Status
from .samples import measure_order

__all__ = ["POSITION", "decode_run", "read_detectors", "read_history", "read_identities"]

decode_run: Final = Decoder(Run).decode
POSITION: Final = "coalesce(nullif(json_extract(run, '$.position'), 0), started)"
"""The SQL expression for the position of a row of the table `runs`."""


def read_history(
    path: Path, *, of: ClusterDescribed | Identity | None = None, last: int | None = None
) -> History:
    """Read a history. A missing file is an empty history. Raises `HistoryError`.

    ``of`` selects one cluster. ``last`` reads only that many of the latest runs of each drill, and
    the latest run of each series, which is fast for any history. All changes are still included.
    """
    wanted = of if of is None or isinstance(of, Identity) else identity_of(of)
    runs: list[Run] = []
    series: list[Series] = []
    with transaction(path) as database:
        clusters = {
            key: cluster
            for key, cluster in _labelled(read_identities(database))
            if wanted is None or wanted.matches(cluster.identity)
        }
        for key, cluster in clusters.items():
            query = "SELECT DISTINCT drill FROM runs WHERE cluster = ? ORDER BY drill"
            for (drill,) in database.execute(query, (key,)).fetchall():
                reader = _DrillReader(database, key, cluster.label, drill)
                of_drill = reader.runs(last)
                runs += of_drill
                series += reader.series(of_drill)
    runs.sort(key=lambda run: (run.time.position, run.started))
    return History(tuple(clusters.values()), tuple(runs), tuple(series))


def read_identities(database: Connection) -> dict[int, Identity]:
    """Return the identity of each cluster, by its key in the database."""
    rows = database.execute("SELECT id, identity FROM clusters")
    return {key: decode(identity, type=Identity) for key, identity in rows}


def read_detectors(
    database: Connection, cluster: int, drill: str
) -> dict[tuple[str, str], Detector]:
    """Return the detector of each series of a drill, by measure and kind."""
    query = "SELECT measure, kind, detector FROM detectors WHERE cluster = ? AND drill = ?"
    rows = database.execute(query, (cluster, drill))
    return {(measure, kind): decode(detector, type=Detector) for measure, kind, detector in rows}


def _labelled(identities: dict[int, Identity]) -> list[tuple[int, Cluster]]:
    """Give each cluster its shortest unique label, and sort the clusters by it."""

    def labels(identity: Identity) -> tuple[str, ...]:
        located = "@".join([identity.name, *identity.members[:1]])
        product = f"{'simulated-' * identity.simulated}{identity.system}"
        return identity.name, located, f"{located}/{product}"

    uses = Counter(label for identity in identities.values() for label in labels(identity))
    clusters = [
        (key, Cluster(min(labels(identity), key=uses.__getitem__), identity))
        for key, identity in identities.items()
    ]
    return sorted(clusters, key=lambda pair: pair[1].label)


class _DrillReader:
    """Reads the runs and the series of one drill on one cluster."""

    def __init__(self, database: Connection, cluster: int, label: str, drill: str) -> None:
        self._database, self._key, self._label, self._drill = database, cluster, label, drill
        self._detectors = read_detectors(database, cluster, drill)

    def runs(self, last: int | None) -> list[Run]:
        query = f"SELECT {POSITION}, started, name, run FROM runs WHERE cluster = ? AND drill = ?"  # noqa: S608
        key, execute = (self._key, self._drill), self._database.execute
        rows = set(execute(f"{query} ORDER BY 1 DESC, 2 DESC LIMIT ?", (*key, last or -1)))
        for detector in self._detectors.values():
            rows.update(execute(f"{query} AND started = ?", (*key, detector.readings[-1].at)))
        return [replace(decode_run(run), cluster=self._label) for *_, run in sorted(rows)]

    def series(self, runs: list[Run]) -> Iterator[Series]:
        points = defaultdict(list)
        for run in runs:
            for sample in run.samples:
                points[sample.measure, sample.kind].append(Point(run, sample))
        for key in sorted(points, key=lambda key: (measure_order(key[0]), key[1])):
            detector = self._detectors.get(key, Detector())
            shifts = detector.shifts
            changes = tuple(self._change(shift, shifts[-1].medians[1]) for shift in shifts)
            yield Series(
                self._label, self._drill, *key, tuple(points[key]), changes, detector.total
            )

    def _change(self, shift: Shift, latest: float) -> Change:
        before, after = shift.medians
        is_reduced = shift.recovered is None and before < latest < after
        first, acceptance = shift.first_after, self._acceptance(shift) if shift.slower else None
        status = Status.ACCEPTED if acceptance else Status.OPEN if shift.slower else Status.IMPROVED
        return Change(
            cluster=self._label,
            drill=self._drill,
            measure=first.sample.measure,
            kind=first.sample.kind,
            at=first.at,
            detected=shift.detected,
            before=before,
            after=after,
            last_before=shift.last_before.run,
            first_after=first.run,
            runs_before=shift.runs_before,
            runs_after=shift.runs_after,
            causes=causes(self._state(shift.last_before), self._state(first)),
            status=status if shift.recovered is None else Status.RECOVERED,
            acceptance=acceptance,
            recovered=shift.recovered,
            remaining=latest if is_reduced else None,
            undetected=not (shift.last_before if shift.slower else first).sample.lo,
        )

    def _acceptance(self, shift: Shift) -> Acceptance | None:
        """Find the acceptance by its period, because a merge can move a change by a few runs."""
        first = shift.first_after
        series = self._key, self._drill, first.sample.measure, first.sample.kind
        rows = self._database.execute(
            "SELECT started, detected, acceptance FROM acceptances CROSS JOIN runs "
            "USING (name, started, drill) WHERE (cluster, drill, measure, kind) = (?, ?, ?, ?)",
            series,
        )
        for *period, acceptance in rows.fetchall():
            start, end, began, detected = map(self._position, (*period, first.at, shift.detected))
            if start <= detected and end >= began:
                return decode(acceptance, type=Acceptance)
        return None

    def _position(self, started: float) -> float:
        query = f"SELECT {POSITION} FROM runs WHERE (cluster, drill, started) = (?, ?, ?)"  # noqa: S608
        row = self._database.execute(query, (self._key, self._drill, started)).fetchone()
        return float(row[0]) if row else started

    def _state(self, reading: Reading) -> State:
        query = "SELECT state FROM states WHERE id = ?"
        row = self._database.execute(query, (reading.state,)).fetchone()
        return decode(row[0], type=State) if row else {}
