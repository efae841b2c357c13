"""Parses `config/serve.yml`, which sets the poll interval and the schedules."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING, Any
from zoneinfo import ZoneInfo, ZoneInfoNotFoundError, available_timezones

from msgspec import field

from raftfleet.domain.drill_names import drill_id
from raftfleet.errors import SourceError, nearest_hint
from raftfleet.inventory import load_yaml
from raftfleet.inventory.marked import MarkedList
from raftfleet.inventory.settings_reader import SettingsReader
from raftfleet.util.record import Record

from .timetable import Cron, Every

if TYPE_CHECKING:
    from collections.abc import Mapping
    from pathlib import Path

    from raftfleet.errors import Mark

    from .timetable import When

__all__ = ["GRACE", "Schedule", "Settings", "read_settings"]

_KEYS = ("cluster", "poll_interval", "audit_every", "time_zone", "drills")
_DRILL_KEYS = (
    "name",
    "drill",
    "cron",
    "every",
    "time_zone",
    "jitter",
    "rounds",
    "messaging",
    "vars",
)
_NAME = re.compile(r"[A-Za-z0-9][A-Za-z0-9._+-]{0,62}")
_SHORTEST_POLL = 0.1
_SHORTEST_EVERY = 1.0
_AUDIT_EVERY = 3600.0
GRACE = 6 * 3600.0
"""The seconds by which a scheduled drill or audit can be late before it is overdue."""


class Schedule(Record, frozen=True):
    """An entry of `serve.yml`, which says which drills to run and when.

    The drills run in order, as a single run. ``name`` is the `schedule` label in metrics.
    ``jitter`` is the maximum random delay of the start, in seconds. ``variables`` override the
    inventory's variables. ``mark`` is the entry's position in the file, for error messages.
    """

    name: str
    drills: tuple[str, ...]
    when: When
    jitter: float = 0.0
    rounds: int | None = None
    variables: Mapping[str, Any] = field(default_factory=dict)
    mark: Mark | None = None

    def overdue_at(self, last_run: float) -> float:
        """Return the time at which the run after ``last_run`` is overdue. Both are Unix times."""
        return self.when.after(last_run) + self.jitter + GRACE


class Settings(Record, frozen=True):
    """The contents of `serve.yml`.

    ``poll_interval`` is the seconds between polls of a node. ``cluster`` is the name of the cluster
    to monitor, unless `--cluster` is given. ``audit_every`` is the seconds between audits, or None
    if there are none.
    """

    poll_interval: float = 1.0
    schedules: tuple[Schedule, ...] = ()
    cluster: str | None = None
    audit_every: float | None = _AUDIT_EVERY


def read_settings(path: Path) -> Settings:
    """Parse a settings file. Raise `SourceError` with the position of an invalid value."""
    loaded = load_yaml(path)
    if loaded is None:
        return Settings()
    reader = _Reader(loaded, "the settings", _KEYS)
    zone = reader.zone(ZoneInfo("UTC"))
    drills = reader.given.get("drills") or []
    if not isinstance(drills, MarkedList | list):
        raise reader.wrong("drills", "a list, one item for each schedule")
    schedules: list[Schedule] = []
    for index, item in enumerate(drills):
        mark = drills.item_mark(index) if isinstance(drills, MarkedList) else None
        schedule = _scheduled(item, zone, mark)
        if any(schedule.name == other.name for other in schedules):
            raise SourceError(
                f"there are two schedules named `{schedule.name}`",
                schedule.mark,
                hint="give each schedule a unique `name:`, which is its label in metrics",
            )
        schedules.append(schedule)
    cluster = reader.given.get("cluster")
    if not isinstance(cluster, str | None):
        raise reader.wrong("cluster", "the name of a cluster")
    poll_interval = reader.duration("poll_interval", 1.0, _SHORTEST_POLL)
    audit_every = None
    if reader.given.get("audit_every") is not False:
        audit_every = reader.duration("audit_every", _AUDIT_EVERY, _SHORTEST_EVERY)
    return Settings(poll_interval, tuple(schedules), cluster and str(cluster), audit_every)


def _scheduled(item: Any, zone: ZoneInfo, mark: Mark | None) -> Schedule:
    reader = _Reader(item, "a schedule", _DRILL_KEYS, mark)
    drills = reader.drills()
    when = reader.when(reader.zone(zone))
    jitter = reader.duration("jitter", 0.0, 0.0)
    if isinstance(when, Every) and jitter >= when.seconds:
        raise reader.wrong("jitter", "less than `every:`")
    return Schedule(
        name=reader.name(drills),
        drills=drills,
        when=when,
        jitter=jitter,
        rounds=reader.count("rounds"),
        variables=reader.variables(),
        mark=reader.at("drill"),
    )


class _Reader(SettingsReader):
    """Reads and validates one YAML mapping of `serve.yml`. Its errors include the file position."""

    def drills(self) -> tuple[str, ...]:
        """Return the names of the drills to run."""
        hint = "add a key such as `drill: crash`. `raftfleet drill --list` shows the drills"
        self.need("drill", hint=hint)
        given = self.given["drill"]
        names = [given] if isinstance(given, str) else given
        if not isinstance(names, list) or not names or not all(isinstance(n, str) for n in names):
            raise self.wrong("drill", "the name of a drill, or a list of names")
        return tuple(drill_id(str(name)) for name in names)

    def name(self, drills: tuple[str, ...]) -> str:
        """Return the schedule's name, which defaults to the names of its drills."""
        default = "+".join(drill.rpartition("/")[2].rpartition(".")[0] or drill for drill in drills)
        name = self.given.get("name", default)
        if not isinstance(name, str) or not _NAME.fullmatch(name):
            expected = "a short name of letters (A to Z), digits and . _ + -"
            if "name" in self.given:
                raise self.wrong("name", expected, "`name:` is the schedule's label in metrics")
            raise SourceError(
                f"the schedule has no `name:`, and its default name {name!r} cannot be a label in metrics",
                self.at("drill"),
                hint=f"set `name:` to {expected}",
            )
        return str(name)

    def when(self, zone: ZoneInfo) -> When:
        """Parse a schedule's `cron:` or `every:` key. Exactly one of them must be set."""
        if ("cron" in self.given) == ("every" in self.given):
            raise SourceError(
                "a schedule needs either `cron` or `every`",
                self.mark,
                hint="set exactly one of them, such as `cron: '15 3 * * 1-5'` or `every: 6h`",
            )
        if "every" in self.given:
            return Every(self.duration("every", _SHORTEST_EVERY, _SHORTEST_EVERY))
        given = self.given["cron"]
        if not isinstance(given, str):
            raise self.wrong(
                "cron", "a string of five fields", "for example `cron: '15 3 * * 1-5'`"
            )
        try:
            return Cron(str(given), zone)
        except ValueError as error:
            raise SourceError(
                f"invalid `cron` expression {str(given)!r}: {error}",
                self.at("cron"),
                hint="the fields are minute, hour, day of month, month and day of week, as in '15 3 * * 1-5'",
            ) from None

    def zone(self, default: ZoneInfo) -> ZoneInfo:
        """Return the `time_zone`, or the default if it is not set."""
        given = self.given.get("time_zone")
        if given is None:
            return default
        try:
            return ZoneInfo(str(given))
        except (ZoneInfoNotFoundError, ValueError, OSError):
            hint = nearest_hint(
                str(given), available_timezones(), "use a name such as Europe/Berlin or UTC"
            )
            raise self.wrong("time_zone", "a time zone", hint) from None

    def count(self, key: str) -> int | None:
        """Return the value of ``key`` as a positive integer, or None if it is not set."""
        given = self.given.get(key)
        if given is None:
            return None
        if isinstance(given, str) and given.isdecimal():
            given = int(given)
        if isinstance(given, bool) or not isinstance(given, int) or given < 1:
            raise self.wrong(key, "a whole number of at least 1")
        return int(given)

    def variables(self) -> Mapping[str, Any]:
        """Return the extra variables for a schedule's drills, from the schedule's `vars:` key.

        If the schedule has a `messaging:` key, its value is added as `raft_messaging_clients`.
        """
        given = self.mapping("vars", "{victim: leader}")
        if (clients := self.given.get("messaging")) is None:
            return given
        if not isinstance(clients, bool | str | list):
            raise self.wrong("messaging", "true, false or a list of messaging clients")
        return {**given, "raft_messaging_clients": clients}
