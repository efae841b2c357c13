"""The types of `summary.json`, from which its published JSON Schema is generated.

Times are seconds on the run's clock, like the `t` of journal events. A measurement is a pair of
a lower and an upper bound, in which null stands for an unknown bound.
"""

from __future__ import annotations

from typing import Annotated, Any, Literal, NotRequired, TypedDict

import msgspec

from raftfleet.checks.finding import Severity
from raftfleet.checks.verdict import Verdict

from .feature_report import feature_reports
from .json_values import PAIR, Seconds

__all__ = [
    "Claim",
    "Drill",
    "Exit",
    "Failover",
    "Finding",
    "Group",
    "NotExercised",
    "Outage",
    "Percentile",
    "Recommendation",
    "Rejoin",
    "Series",
    "SeriesRun",
    "Summary",
    "Terms",
    "Timeline",
    "summary_schema",
]

Terms = Annotated[list[int | None], PAIR]


class NotExercised(TypedDict):
    """A failover that the drill intended but that did not take place.

    If ``unobserved`` is true, it may have taken place while nodes were not responding to status
    polls.
    """

    victim: str
    group: str
    term: int
    why: str
    unobserved: NotRequired[bool]


class WriteRate(TypedDict):
    """The requested and the achieved writes per second of a drill, excluding outages.

    ``before`` and ``after`` are the rates before and after the first outage, if there was one.
    ``generated`` counts the acknowledged writes of the load generator. ``bottleneck`` is null unless
    the rate fell short by more than 10%, and ``reason`` is the evidence for it.
    """

    requested: float
    achieved: float | None
    before: float | None
    after: float | None
    generated: int
    bottleneck: Literal["cluster", "controller", "throttled", "unknown"] | None
    reason: str


class Claim(TypedDict):
    """The outcome of a check, limit or comparison.

    A claim that holds has ``evidence``, such as "131 writes". ``message`` is the problem of a
    violated claim, or the reason why a claim is unknown.
    """

    subject: str
    outcome: Literal["holds", "violated", "unknown"]
    evidence: NotRequired[str]
    message: NotRequired[str]


class Drill(TypedDict):
    """The result of one drill.

    ``needed`` holds the minimum counts, such as of acknowledged writes, that a pass requires.
    ``lost`` is the number of acknowledged writes that are missing from each node.
    ``lost_as_configured`` is the number of writes whose loss the system's configuration allows;
    older versions omit it.

    ``longest_outage`` is the range of the longest outage, or null if there was none.
    ``counted_outage`` and ``counted_failover`` are compared with limits, and exclude the time in
    which the drill left no quorum. ``counted_exit`` is the longest exit latency after a request to
    shut down. If ``journal_damaged`` is true, measurements may be missing.
    """

    drill: str
    verdict: Verdict
    seconds: float | None
    evidence: dict[str, int]
    needed: dict[str, int]
    lost: NotRequired[dict[str, int]]
    lost_as_configured: NotRequired[int]
    write_rate: NotRequired[WriteRate | None]
    not_exercised: list[NotExercised]
    longest_outage: NotRequired[Seconds | None]
    counted_outage: NotRequired[Seconds | None]
    counted_exit: NotRequired[Seconds | None]
    counted_failover: NotRequired[Seconds | None]
    journal_damaged: NotRequired[bool]
    claims: NotRequired[list[Claim]]


class Finding(TypedDict):
    """One result of a check.

    The severity ``violation`` fails the drill, and ``gap`` (missing evidence) makes it
    inconclusive.
    """

    drill: str
    check: str
    severity: Severity
    node: str | None
    group: str | None
    t: float | None
    message: str
    cause: str | None


class Recommendation(TypedDict):
    """A recommended change of the product's ``setting`` on ``nodes``. It affects no verdict.

    ``name`` is the rule that recommends it, and ``evidence`` is the result of ``drill`` that
    justifies it. ``how`` describes how to apply the change.
    """

    drill: str
    name: str
    setting: str
    current: str
    proposed: str
    nodes: list[str]
    evidence: str
    trade_off: str
    how: str


class Failover(TypedDict):
    """The failover of one Raft group, from the loss of its leader to the election of the next.

    ``predicted`` is the range of durations expected from the cluster's election timeouts. ``place``
    is "below", "inside" or "above" that range, or null if the comparison is not possible.
    ``censored`` is true if no new leader was seen, so the duration is only a lower bound.
    ``unobserved`` is true if missed status polls made the measurement less precise.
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
"""The exit of a process, with its class and its latency after the signal."""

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
"""A period without acknowledged writes through the node ``via``, or through any node if null.

``seconds`` includes the observation gaps, which cover ``unobserved_seconds``. ``bounds`` is the
range in which the true duration lies.
"""


class Group(TypedDict):
    """The stages of one Raft group's election of a new leader."""

    group: str
    term: Terms
    new_leader: str | None
    higher_term: Seconds | None
    elected: Seconds | None
    agreed: Seconds | None


class Timeline(TypedDict):
    """The stages of a failover, from the leader's failure until that node has caught up again."""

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
    """When a node was started, became ready and caught up with the leaders.

    A time is null if the node did not reach that stage.
    """

    drill: str
    node: str
    cause: str
    started: Seconds | None
    ready: Seconds | None
    caught_up: Seconds | None
    seconds: Seconds | None


class SeriesRun(TypedDict):
    """One run of a repeated drill, with its longest failover, outage and exit.

    Only ``total_outage`` includes the time in which the drill left no quorum.
    """

    run: str
    verdict: Verdict
    failover: Seconds | None
    outage: Seconds | None
    total_outage: NotRequired[Seconds | None]
    exit: NotRequired[Seconds | None]


class Percentile(TypedDict):
    """A percentile of the longest failovers, outages or exits of all runs.

    ``between`` is its 90% confidence interval. ``seconds`` is null if there are too few runs.
    """

    what: str
    percent: float
    seconds: Seconds | None
    between: Seconds


class Series(TypedDict):
    """The runs and percentiles of a drill that was to be repeated ``wanted`` times."""

    wanted: int
    runs: list[SeriesRun]
    percentiles: list[Percentile]


class Summary(TypedDict):
    """The outcome of a run, or of all runs of a repeated drill.

    ``simulated`` names the nodes that ran a simulator. If there are any, the measurements are not
    those of the real product. ``cluster`` is the name of the tested cluster. ``scope`` is ``nodes``
    if the drills measured only directly on the nodes, and ``endpoints`` if they also measured
    through client endpoints.
    """

    run: str
    cluster: NotRequired[str]
    verdict: Verdict
    scope: NotRequired[str]
    simulated: NotRequired[list[str]]
    drills: list[Drill]
    findings: list[Finding]
    failovers: list[Failover]
    exits: list[Exit]
    outages: list[Outage]
    timelines: list[Timeline]
    rejoins: list[Rejoin]
    evidence: dict[str, int]
    recommendations: NotRequired[list[Recommendation]]
    series: NotRequired[Series]


def summary_schema() -> dict[str, Any]:
    """Return the JSON Schema of `summary.json`. It permits additional keys."""
    titled = Annotated[Summary, msgspec.Meta(title="summary.json of a raftfleet run")]
    schema = msgspec.json.schema(titled)
    definitions = schema["$defs"]
    for keys in filter(None, (report.json_type for report in feature_reports())):
        definitions |= msgspec.json.schema(keys)["$defs"]
        # The keys are optional, because older versions did not write them.
        own, drill = definitions.pop(keys.__name__), definitions["Drill"]
        drill["properties"] |= own["properties"]
        drill["description"] += f"\n\n{own['description']}"
    return {"$schema": "https://json-schema.org/draft/2020-12/schema", **schema}
