"""What `summary.json` holds, as types: its published JSON Schema is made from them.

Times are seconds on the run's own clock, as are the `t` of a journal's events. An interval holds the
true value; null is an end that is not known.
"""

from __future__ import annotations

from typing import Annotated, Any, NotRequired, TypedDict

import msgspec

from .finding import Severity  # noqa: TC001 - msgspec reads the types
from .verdict import Verdict  # noqa: TC001 - as above

__all__ = [
    "Drill",
    "Exit",
    "Failover",
    "Finding",
    "Group",
    "NotExercised",
    "Outage",
    "Percentile",
    "Rejoin",
    "Seconds",
    "Series",
    "SeriesRun",
    "Summary",
    "Terms",
    "Timeline",
    "Upgrade",
    "summary_schema",
]

_PAIR = msgspec.Meta(min_length=2, max_length=2)
Seconds = Annotated[list[float | None], _PAIR]
Terms = Annotated[list[int | None], _PAIR]


class NotExercised(TypedDict):
    """A failover that the drill wanted and that did not come.

    If ``unobserved`` is true, it may have taken place during an observation gap.
    """

    victim: str
    group: str
    term: int
    why: str
    unobserved: NotRequired[bool]


class Drill(TypedDict):
    """A drill: ``needed`` is the least evidence that carries its verdict.

    ``lost`` is how many acknowledged writes each node's own store lacks, ``lost_as_configured`` how many
    no node has any more, as the system's configuration allows; earlier versions did not say it.
    ``mixed_versions_seconds`` is for how long nodes of several versions ran side by side. ``kubectl`` is what
    became of changes through the API servers of Kubernetes.

    ``longest_outage`` is the range of the longest outage, or null if there was none. ``counted_outage``
    and ``counted_failover`` are what limits are compared with: they exclude the time in which the drill
    left no quorum. If ``journal_damaged`` is true, measurements may be missing.
    """

    drill: str
    verdict: Verdict
    seconds: float | None
    evidence: dict[str, int]
    needed: dict[str, int]
    lost: NotRequired[dict[str, int]]
    lost_as_configured: NotRequired[int]
    upgrades: NotRequired[list[Upgrade]]
    mixed_versions_seconds: NotRequired[float | None]
    kubectl: NotRequired[list[Kubectl]]
    not_exercised: list[NotExercised]
    longest_outage: NotRequired[Seconds | None]
    counted_outage: NotRequired[Seconds | None]
    counted_failover: NotRequired[Seconds | None]
    journal_damaged: NotRequired[bool]


class Kubectl(TypedDict):
    """Changes through one API server: beside a node, or at the address that clients use.

    ``failed`` is the longest time in which all of them failed, ``slowest`` how long the slowest took that was
    applied. ``recovered``: they did not fail to the end.
    """

    server: str
    failed: list[float | None] | None
    recovered: bool
    slowest: float | None


class Upgrade(TypedDict):
    """A node that was given another program or other settings, or went ``back`` to what it had.

    ``outage`` is the longest time without an acknowledged write that began meanwhile, null for none.
    """

    node: str
    back: bool
    done: bool
    old_version: str | None
    new_version: str | None
    seconds: float | None
    outage: float | None
    outage_bounds: NotRequired[Seconds | None]


class Finding(TypedDict):
    """What a check found: a violation fails the drill, a gap makes it inconclusive."""

    drill: str
    check: str
    severity: Severity
    node: str | None
    group: str | None
    t: float | None
    message: str
    cause: str | None


class Failover(TypedDict):
    """A group that got another leader, or did not within the time that was watched (censored).

    If ``unobserved`` is true, an observation gap widened the range. ``place`` is then null unless the
    whole range lies below, inside or above the predicted one.
    """

    drill: str
    victim: str
    group: str
    new_leader: str | None
    term: Terms
    cause: str
    counted_from: str
    seconds_after_exit: Seconds | None
    agreed_after_exit: Seconds | None
    predicted: Seconds | None
    place: str | None
    censored: bool
    unobserved: NotRequired[bool]


Exit = TypedDict(
    "Exit",
    {
        "node": str,
        "class": str,
        "signal": str | None,
        "seconds": Seconds | None,
        "status": int | None,
        "late": bool,
        "why": str,
    },
)
"""How a process ended."""

Outage = TypedDict(
    "Outage",
    {
        "drill": str,
        "via": str | None,
        "from": float | None,
        "to": float | None,
        "seconds": float | None,
        "lasted": Seconds | None,
        "bounds": NotRequired[Seconds | None],
        "unobserved_seconds": NotRequired[float | None],
        "failed_writes": int,
        "cause": str | None,
    },
)
"""A time without acknowledged writes, through one node or through any (null).

``seconds`` includes observation gaps, which cover ``unobserved_seconds``. ``bounds`` is the range of what
``seconds`` would have been without them.
"""


class Group(TypedDict):
    """How one group got another leader."""

    group: str
    term: Terms
    new_leader: str | None
    higher_term: Seconds | None
    elected: Seconds | None
    agreed: Seconds | None


class Timeline(TypedDict):
    """What happened when, from a leader's end to its return."""

    drill: str
    victim: str
    cause: str
    signal: Seconds | None
    gone: Seconds | None
    last_write: Seconds | None
    groups: list[Group]
    first_writes: dict[str, Seconds | None]
    started: Seconds | None
    ready: Seconds | None
    caught_up: Seconds | None
    rejoin: Seconds | None


class Rejoin(TypedDict):
    """A node that was started and caught up, or did not."""

    drill: str
    node: str
    cause: str
    started: Seconds | None
    ready: Seconds | None
    caught_up: Seconds | None
    seconds: Seconds | None


class SeriesRun(TypedDict):
    """A run of a series, with its slowest failover and its longest outage.

    Only ``total_outage`` includes the time in which the drill left no quorum.
    """

    run: str
    verdict: Verdict
    failover: Seconds | None
    outage: Seconds | None
    total_outage: NotRequired[Seconds | None]


class Percentile(TypedDict):
    """A percentile of the slowest failovers or longest outages of all runs.

    The true one lies in ``between``, which is 90 % sure; ``seconds`` is null when there are too few runs.
    """

    what: str
    percent: float
    seconds: Seconds | None
    between: Seconds


class Series(TypedDict):
    """A drill that was to be repeated ``wanted`` times."""

    wanted: int
    runs: list[SeriesRun]
    percentiles: list[Percentile]


class Summary(TypedDict):
    """The outcome of a run, or of all runs of a series.

    ``simulated`` names the nodes that ran a simulator. If there are any, the measurements are not
    those of the real product.
    """

    run: str
    verdict: Verdict
    simulated: NotRequired[list[str]]
    drills: list[Drill]
    findings: list[Finding]
    failovers: list[Failover]
    exits: list[Exit]
    outages: list[Outage]
    timelines: list[Timeline]
    rejoins: list[Rejoin]
    evidence: dict[str, int]
    series: NotRequired[Series]


def summary_schema() -> dict[str, Any]:
    """Return the JSON Schema of `summary.json`; keys that it does not name may be added."""
    titled = Annotated[Summary, msgspec.Meta(title="summary.json of a raftfleet run")]
    return {
        "$schema": "https://json-schema.org/draft/2020-12/schema",
        **msgspec.json.schema(titled),
    }
