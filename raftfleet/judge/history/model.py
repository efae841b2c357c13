"""The contents of a history: runs, series of timings, and their changes. Times are Unix times."""

import enum
import math
import time
from statistics import median

import msgspec
from msgspec.structs import replace

from raftfleet.domain.drill_names import drill_id
from raftfleet.domain.state.settings_state import Difference, State, causes_text
from raftfleet.journal.run_order import RunTime

from .identity import Identity
from .samples import Sample, duration_text, factor_text, timing_name
from .significance import ratio_of

__all__ = [
    "Acceptance",
    "Change",
    "Cluster",
    "Entry",
    "History",
    "Point",
    "Run",
    "Series",
    "Status",
]


class Cluster(msgspec.Struct, frozen=True):
    """A cluster, with all members that it has had.

    ``label`` is unique in a history. It is the cluster's name, followed by a member if several
    clusters have that name. The field ``cluster`` of runs, series and changes holds it.
    """

    label: str
    identity: Identity


class Run(msgspec.Struct, frozen=True, kw_only=True, omit_defaults=True, gc=False):
    """One execution of a drill or of an observed procedure.

    Attributes:
        id: The name of the run directory. The drills of one command share it.
        verdict: ``pass``, ``fail`` or ``inconclusive``.
        kind: ``drill``, ``validation``, ``observation`` or ``exploration``.
        directory: The absolute path that the run directory had. It may have been deleted since.
        limits: The limits in seconds, by measure.
        reason: The message of the first violation, or else of the first gap in the evidence.
        accepted: The reason under `accepted_failures` if that covers the failure.
        samples: The timings. An inconclusive run has none.
        position: The position (see `journal.run_order`) if a clock was wrong, or else 0.
    """

    id: str
    drill: str
    started: float
    ended: float
    verdict: str
    cluster: str = ""
    kind: str = "drill"
    product: str = ""
    directory: str = ""
    limits: dict[str, float] = {}
    failed_checks: tuple[str, ...] = ()
    reason: str = ""
    accepted: str = ""
    samples: tuple[Sample, ...] = ()
    position: float = 0.0

    @property
    def time(self) -> RunTime:
        """The date and the position of the run."""
        return RunTime(self.started, self.position or self.started)


class Entry(msgspec.Struct, frozen=True):
    """A run to add to a history, with its cluster and the state of that cluster at its start."""

    run: Run
    identity: Identity
    state: State


class Point(msgspec.Struct, frozen=True, gc=False):
    """A sample, and the run that measured it."""

    run: Run
    sample: Sample

    @property
    def seconds(self) -> float:
        """The upper bound of the measured duration."""
        return self.sample.hi

    @property
    def limit(self) -> float | None:
        """The limit that applied to this measure in this run."""
        return self.run.limits.get(self.sample.measure)


class Status(enum.StrEnum):
    """The status of a change. All except `IMPROVED` belong to regressions."""

    OPEN = "open"
    ACCEPTED = "accepted"
    RECOVERED = "recovered"
    IMPROVED = "improved"


class Acceptance(msgspec.Struct, frozen=True):
    """Why, by whom and when a regression was accepted."""

    reason: str
    by: str
    at: float


class Change(msgspec.Struct, frozen=True, kw_only=True):
    """A lasting change of a timing, from the median ``before`` to the median ``after``, in seconds.

    Attributes:
        at: The start of the run ``first_after``.
        detected: The start of the run that confirmed the change.
        causes: The differences of the cluster between the runs ``last_before`` and ``first_after``.
        recovered: The start of the run that confirmed the recovery.
        undetected: Whether the faster side was too short to detect, as in a drill without an outage.
        remaining: The latest median, if the regression has recovered only in part.
    """

    cluster: str
    drill: str
    measure: str
    kind: str
    at: float
    detected: float
    before: float
    after: float
    last_before: str
    first_after: str
    runs_before: int
    runs_after: int
    causes: tuple[Difference, ...]
    status: Status
    acceptance: Acceptance | None = None
    recovered: float | None = None
    undetected: bool = False
    remaining: float | None = None

    def level_text(self, seconds: float) -> str:
        """Format ``before`` or ``after``."""
        is_faster = seconds == min(self.before, self.after)
        return duration_text(seconds, undetected=self.undetected and is_faster)

    @property
    def name(self) -> str:
        """The name of the timing, such as "exit (leader)"."""
        return timing_name(self.measure, self.kind)

    @property
    def ratio(self) -> float:
        """The size of the change. It is above 1 for a regression."""
        return ratio_of(self.before, self.after)

    @property
    def current_ratio(self) -> float:
        """The size of the change after any partial recovery."""
        return ratio_of(self.before, self.remaining or self.after)

    @property
    def date(self) -> str:
        """The day of the change in UTC, such as "2026-12-14"."""
        return time.strftime("%Y-%m-%d", time.gmtime(self.at))

    @property
    def summary(self) -> str:
        """A phrase such as "2.9x slower since 2026-12-14"."""
        return f"{factor_text(self.current_ratio)} since {self.date}"

    @property
    def cause(self) -> str:
        """The ``causes`` as one line, or the statement that nothing recorded changed."""
        return causes_text(self.causes)

    @property
    def text(self) -> str:
        """One line with the timing, the size, the date and the causes."""
        medians = (
            f"{self.level_text(self.remaining or self.after)}, was {self.level_text(self.before)}"
        )
        return f"{self.name} is {self.summary} ({medians}). At that time, {self.cause}"


class Series(msgspec.Struct, frozen=True):
    """The comparable timings of one drill on one cluster, and their changes, oldest first."""

    cluster: str
    drill: str
    measure: str
    kind: str
    points: tuple[Point, ...]
    changes: tuple[Change, ...]
    total: int = 0
    """The number of points in the whole history, of which ``points`` can be a part."""

    @property
    def name(self) -> str:
        """The name of the timing, such as "exit (leader)"."""
        return timing_name(self.measure, self.kind)

    @property
    def current(self) -> tuple[Point, ...]:
        """The points since the latest change. There is at least one."""
        latest = [(change.first_after, change.at) for change in self.changes[-1:]]
        runs = enumerate(point.run for point in self.points)
        return self.points[next((n for n, run in runs if (run.id, run.started) in latest), 0) :]

    @property
    def median(self) -> float:
        """The median since the latest change."""
        return median(point.seconds for point in self.current)

    @property
    def regressions(self) -> tuple[Change, ...]:
        """The open regressions. There are several if the timing got slower more than once."""
        return tuple(change for change in self.changes if change.status is Status.OPEN)


class History(msgspec.Struct, frozen=True):
    """The contents of a history file. ``runs`` is oldest first, and every series has a point."""

    clusters: tuple[Cluster, ...] = ()
    runs: tuple[Run, ...] = ()
    series: tuple[Series, ...] = ()
    earlier: tuple[Change, ...] = ()
    """The open regressions of the series that have no point in the selected period."""

    @property
    def changes(self) -> list[Change]:
        """The changes of all series, oldest first."""
        changes = (change for series in self.series for change in series.changes)
        return sorted([*self.earlier, *changes], key=lambda change: change.at)

    @property
    def regressions(self) -> list[Change]:
        """The open regressions of all series, oldest first."""
        return [change for change in self.changes if change.status is Status.OPEN]

    def select(
        self,
        *,
        cluster: str | None = None,
        drill: str | None = None,
        measure: str | None = None,
        since: float | None = None,
        until: float | None = None,
    ) -> History:
        """Return a part of the history. ``cluster`` is a label or a name, and ``until`` is excluded.

        A regression from before ``since`` is kept if it is still open.
        """
        clusters = tuple(c for c in self.clusters if cluster in {None, c.label, c.identity.name})
        drill = drill and drill_id(drill, {run.drill for run in self.runs})
        labels = {selected.label for selected in clusters}
        start, end = -math.inf if since is None else since, math.inf if until is None else until

        def is_wanted(item: Run | Series) -> bool:
            return item.cluster in labels and drill in {None, item.drill}

        def in_period(series: Series) -> Series:
            points = tuple(point for point in series.points if start <= point.run.started < end)
            changes = tuple(
                change
                for change in series.changes
                if change.at < end and (change.at >= start or change.status is Status.OPEN)
            )
            return replace(series, points=points, changes=changes)

        wanted = [
            in_period(s) for s in self.series if is_wanted(s) and measure in {None, s.measure}
        ]
        return History(
            clusters,
            tuple(run for run in self.runs if is_wanted(run) and start <= run.started < end),
            tuple(series for series in wanted if series.points),
            tuple(change for s in wanted if not s.points for change in s.regressions),
        )
