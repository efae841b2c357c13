"""The results of messaging workloads in `summary.json`, with their types for its JSON Schema."""

from __future__ import annotations

from typing import TYPE_CHECKING, Literal, NotRequired, TypedDict

from raftfleet.checks.verdict import Verdict
from raftfleet.report.json_values import json_interval

if TYPE_CHECKING:
    from raftfleet.checks.verdict import DrillJudgement
    from raftfleet.features.messaging.analysis.latency import EndToEnd
    from raftfleet.features.messaging.analysis.stalls import Stall
    from raftfleet.features.messaging.analysis.workloads import MessagingResult, PartitionResult

__all__ = ["MessagingKeys", "messaging_json"]

_Bounds = list[float | None] | None


class MessageLatency(TypedDict):
    """The seconds from the scheduled send of ``samples`` messages to their delivery.

    ``p99`` is null if there are fewer than 100 samples.
    """

    samples: int
    p50: _Bounds
    p99: _Bounds
    max: _Bounds


class MessagingPartition(TypedDict):
    """The measurements of one partition or queue, for the clients on healthy nodes.

    ``lost`` includes the messages whose loss the settings allow.
    """

    name: str
    acknowledged: int
    lost: int
    producer_stall: _Bounds
    consumer_stall: _Bounds
    latency: MessageLatency | None


class MessagingStall(TypedDict):
    """A period in which a producer had no message acknowledged, or a subscription received none.

    ``end`` is null if the stall never ended. If ``on_faulty_node`` is true, the client's own
    ``node`` was down, paused or partitioned, and the stall does not count against limits.
    """

    side: Literal["producer", "consumer"]
    client: str
    node: str | None
    partition: str
    start: float
    end: float | None
    seconds: _Bounds
    on_faulty_node: bool
    cause: str | None


class Messaging(TypedDict):
    """What the producers and consumers of one messaging client experienced during a drill.

    ``broken_before_fault`` states what did not work before the first fault, if anything.
    ``acknowledged``, ``refused`` and ``unknown`` count the sends by outcome. ``lost`` excludes
    ``lost_as_configured``, and both exclude the ``undelivered`` messages, which may only be delayed.
    ``late`` messages arrived during the final drain. ``phantom`` messages were delivered although
    they were never sent or were refused. ``duplicated`` messages were stored at two offsets, while
    ``redelivered`` counts all repeated deliveries. The stalls are the longest of any client on a
    healthy node. ``counted_outage`` excludes the time in which the drill left no quorum, and is
    compared with limits. ``recovered`` is null if it is unknown. A count of 0 rules out a loss only
    if ``verified`` is true.
    """

    name: str
    settings: str
    guarantees: dict[str, bool]
    verdict: Verdict
    broken_before_fault: str | None
    recovered: bool | None
    drain: str | None
    acknowledged: int
    verified: NotRequired[bool]
    refused: int
    unknown: int
    lost: int
    lost_as_configured: int
    undelivered: int
    late: int
    phantom: int
    duplicated: int
    redelivered: int
    reordered: int
    offset_conflicts: int
    producer_stall: _Bounds
    consumer_stall: _Bounds
    counted_outage: _Bounds
    latency: MessageLatency | None
    partitions: list[MessagingPartition]
    stalls: list[MessagingStall]


class MessagingKeys(TypedDict):
    """``untested_messaging`` names the product's messaging clients that the drill did not run.

    For a product without key-value writes, the outages are the stalls in ``messaging``.
    """

    messaging: list[Messaging]
    untested_messaging: list[str]


def messaging_json(result: MessagingResult, drill: DrillJudgement) -> Messaging:
    """Return the results of one of a drill's messaging workloads for `summary.json`."""
    described, losses, anomalies = result.described, result.losses, result.anomalies
    return {
        "name": result.name,
        "settings": described.settings,
        "guarantees": {
            "no_loss": described.no_loss,
            "no_duplicates": described.no_duplicates,
            "ordered": described.ordered,
        },
        "verdict": Verdict.of_client(result, drill.findings),
        "broken_before_fault": result.broken_before or None,
        "recovered": result.recovered,
        "drain": result.drain.outcome if result.drain else None,
        "acknowledged": result.acknowledged,
        "verified": result.is_verified,
        "refused": result.sends.get("refused", 0),
        "unknown": result.sends.get("unknown", 0),
        "lost": losses.lost.count,
        "lost_as_configured": losses.as_configured.count,
        "undelivered": losses.undelivered.count,
        "late": losses.late,
        "phantom": len(anomalies.phantom),
        "duplicated": len(anomalies.duplicated),
        "redelivered": result.redelivered,
        "reordered": len(anomalies.reordered),
        "offset_conflicts": len(anomalies.conflicts),
        "producer_stall": json_interval(result.longest.get("producer")),
        "consumer_stall": json_interval(result.longest.get("consumer")),
        "counted_outage": json_interval(result.counted),
        "latency": _latency(result.latency),
        "partitions": list(map(_partition, result.partitions)),
        "stalls": list(map(_stall, result.stalls)),
    }


def _partition(partition: PartitionResult) -> MessagingPartition:
    return {
        "name": partition.name,
        "acknowledged": partition.acknowledged,
        "lost": partition.lost,
        "producer_stall": json_interval(partition.longest.get("producer")),
        "consumer_stall": json_interval(partition.longest.get("consumer")),
        "latency": _latency(partition.latency),
    }


def _stall(stall: Stall) -> MessagingStall:
    return {
        "side": stall.side,
        "client": stall.client,
        "node": stall.node or None,
        "partition": stall.partition,
        "start": round(stall.start, 6),
        "end": round(stall.end, 6) if stall.ended else None,
        "seconds": json_interval(stall.bounds),
        "on_faulty_node": stall.on_faulty_node,
        "cause": stall.cause or None,
    }


def _latency(latency: EndToEnd | None) -> MessageLatency | None:
    if latency is None:
        return None
    return {
        "samples": latency.samples,
        "p50": json_interval(latency.p50),
        "p99": json_interval(latency.p99),
        "max": json_interval(latency.max),
    }
