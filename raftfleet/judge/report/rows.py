"""The labelled lines below `verdict:`, such as `failover` and `outage`."""

import enum
from typing import NamedTuple

from raftfleet.judge.verdict import Verdict
lazy from raftfleet.domain.values import Interval
lazy from raftfleet.judge.analysis.contribution import PathOutage
lazy from raftfleet.judge.verdict.summary import Limit

from .text import duration_range

__all__ = ["Place", "ResultRow", "is_much_longer", "limit_phrase", "outage_phrase", "with_limit"]


class Place(enum.IntEnum):
    """The sections of the result lines, from top to bottom."""

    CLUSTER = enum.auto()
    DAMAGE = enum.auto()
    ACTIONS = enum.auto()
    FAILOVER = enum.auto()
    OUTAGE = enum.auto()
    RECOVERY = enum.auto()
    AVAILABILITY = enum.auto()
    LOSS = enum.auto()
    OTHERS = enum.auto()
    EXITS = enum.auto()
    LIMITS = enum.auto()


class ResultRow(NamedTuple):
    """One line of the results printed after a run, such as the `failover` line.

    ``about`` is the line's label. ``verdict`` determines its colour. The terminal omits a
    ``minor`` line after a run with several drills, to leave room for the table of drills. A
    ``routine`` line is left to the reports, unless it shows a problem. An ``urgent`` line reports
    lasting damage or qualifies the verdict. It is not shortened for other lines. The terminal shows ``brief``, if it is set, if space is short. A line
    with ``is_timing`` has a measured exit latency, and is always shown whole.
    """

    about: str
    text: str
    verdict: Verdict = Verdict.PASS
    minor: bool = False
    routine: bool = False
    urgent: bool = False
    brief: str = ""
    place: Place = Place.OTHERS
    is_timing: bool = False

    @property
    def is_damage(self) -> bool:
        """Whether the line reports lasting damage or its repair, and directly follows the cause."""
        return self.urgent and self.place is Place.DAMAGE

    @property
    def is_unremarkable(self) -> bool:
        """Whether the verdict can be read without this line."""
        return self.routine and self.verdict is Verdict.PASS


def is_much_longer(outage: Interval | None, other: Interval | None) -> bool:
    """Return whether an outage certainly exceeds another one by half, and by a second."""
    shorter = other.hi if other else 0.0
    return outage is not None and outage.lo > max(1.5 * shorter, shorter + 1)


def outage_phrase(outage: PathOutage) -> str:
    """Return the length of a client's outage, or of the longest pause if it had none."""
    if outage.occurred:
        return duration_range(outage.bounds)
    return f"none longer than {outage.bounds.hi + 0.05:.1f} s"


def limit_phrase(seconds: float, *, met: bool | None) -> str:
    """Return a phrase such as "your limit of 5 s is met". ``met`` is None if that is unknown."""
    how = {True: "is met", False: "is EXCEEDED", None: "could not be checked"}[met]
    return f"your limit of {seconds:g} s {how}"


def with_limit(text: str, verdict: Verdict, limit: Limit | None) -> tuple[str, Verdict]:
    """Return a result line's text and verdict, updated with whether the user's time limit was met.

    Time during which the drill's own faults had broken the quorum does not count towards the limit.
    """
    if limit is None:
        return text, verdict
    if not limit.applied:
        return f"{text}; your limit of {limit.seconds:g} s was not tested", verdict
    met = {Verdict.PASS: True, Verdict.FAIL: False}.get(limit.verdict)
    text += f"; {limit_phrase(limit.seconds, met=met)}"
    if limit.client:
        return f"{text} for {limit.client}", Verdict.worst([verdict, limit.verdict])
    if limit.counted and limit.excludes_time:
        text += f" (only {duration_range(limit.counted)} counts: the drill had broken the quorum for the rest)"
    return text, Verdict.worst([verdict, limit.verdict])
