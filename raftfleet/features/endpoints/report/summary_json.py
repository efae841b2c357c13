"""The results of client endpoints in `summary.json`, with their types for its JSON Schema."""

from __future__ import annotations

from typing import TYPE_CHECKING, TypedDict

from raftfleet.checks import Verdict
from raftfleet.report.json_values import Seconds, json_interval

if TYPE_CHECKING:
    from raftfleet.checks import DrillJudgement
    from raftfleet.features.endpoints.analysis import EndpointResult

__all__ = ["EndpointKeys", "endpoint_json"]


class Endpoint(TypedDict):
    """What the clients of one endpoint in `raft_endpoints` experienced during a drill.

    ``outage`` is the longest time without an acknowledged write, and ``outages`` has it separately
    for ``pooled`` and for ``new`` connections. ``counted_outage`` excludes the time in which the
    drill left no quorum, and is compared with limits. ``lost`` excludes ``lost_as_configured``.
    ``recovered`` and ``lost`` are null if they are unknown.
    """

    name: str
    address: str
    via: str | None
    verdict: Verdict
    recovered: bool | None
    outage: Seconds | None
    outages: dict[str, Seconds | None]
    counted_outage: Seconds | None
    acknowledged_writes: int
    failed_writes: int
    failed_reads: int
    stale_reads: int
    lost: int | None
    lost_as_configured: int
    last_error: str | None


class EndpointKeys(TypedDict):
    """``endpoints`` holds the result of each client endpoint."""

    endpoints: list[Endpoint]


def endpoint_json(endpoint: EndpointResult, drill: DrillJudgement) -> Endpoint:
    """Return the results of one of a drill's client endpoints for `summary.json`."""
    return {
        "name": endpoint.name,
        "address": endpoint.address,
        "via": endpoint.via or None,
        "verdict": Verdict.of_client(endpoint, drill.findings),
        "recovered": endpoint.recovered,
        "outage": json_interval(endpoint.outage),
        "outages": {name: json_interval(bounds) for name, bounds in endpoint.longest.items()},
        "counted_outage": json_interval(endpoint.counted),
        "acknowledged_writes": endpoint.acknowledged,
        "failed_writes": endpoint.failed_writes,
        "failed_reads": endpoint.failed_reads,
        "stale_reads": endpoint.stale_reads,
        "lost": endpoint.lost,
        "lost_as_configured": endpoint.lost_as_configured,
        "last_error": endpoint.last_error or None,
    }
