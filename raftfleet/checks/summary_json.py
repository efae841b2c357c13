"""Convert a run's verdict, findings and measurements to `summary.json` and `analyze --json`."""

from __future__ import annotations

import math
from typing import TYPE_CHECKING

from raftfleet.analysis.failovers import Outcome

from .evidence import adds_up
from .finding import Severity
from .latency_json import latency_json
from .messaging_json import messaging_json
from .verdict import Verdict

if TYPE_CHECKING:
    from raftfleet.analysis.endpoints import EndpointResult
    from raftfleet.analysis.exits import Exit
    from raftfleet.analysis.failover_timelines import Timeline
    from raftfleet.analysis.failovers import Failover
    from raftfleet.analysis.outages import Outage
    from raftfleet.analysis.rejoins import Rejoin
    from raftfleet.analysis.upgrades import Upgrade
    from raftfleet.analysis.watches import WatchSummary
    from raftfleet.journal.values import Interval

    from . import summary_types as json
    from .finding import Finding
    from .recommendations import Recommendation
    from .series import Series
    from .verdict import DrillJudgement, Judgement

__all__ = ["judgement_json", "series_json"]

_WEIGHT = (Severity.VIOLATION, Severity.GAP, Severity.WARNING, Severity.NOTE)


def judgement_json(judgement: Judgement) -> json.Summary:
    """Return a run's verdict, findings and measurements as the content of `summary.json`.

    JSON has no infinity, so an infinite bound of a measurement is returned as None.
    """
    rows = [_finding(finding, "") for finding in judgement.findings]
    for drill in judgement.drills:
        rows += [_finding(finding, drill.drill) for finding in drill.findings]
    rows.sort(key=lambda row: _WEIGHT.index(row["severity"]))
    return {
        "run": judgement.run,
        "cluster": judgement.cluster,
        "verdict": judgement.verdict,
        "scope": "endpoints" if any(drill.endpoints for drill in judgement.drills) else "nodes",
        "simulated": list(judgement.simulated),
        "drills": [_drill(drill) for drill in judgement.drills],
        "findings": rows,
        "failovers": [
            _failover(failover, drill.drill)
            for drill in judgement.drills
            for failover in drill.failovers
            if failover.outcome in {Outcome.ELECTED, Outcome.CENSORED}
        ],
        "exits": [_exit(exit_) for exit_ in judgement.exits],
        "outages": [
            _outage(outage, drill.drill) for drill in judgement.drills for outage in drill.outages
        ],
        "timelines": [
            _timeline(timeline, drill.drill)
            for drill in judgement.drills
            for timeline in drill.timelines
        ],
        "rejoins": [
            _rejoin(rejoin, drill.drill) for drill in judgement.drills for rejoin in drill.rejoins
        ],
        "evidence": _total(judgement),
        "recommendations": list(map(_recommendation, judgement.recommendations)),
    }


def series_json(series: Series) -> json.Summary:
    """Return the combined results of a repeated drill, with percentiles, as JSON-compatible values."""
    return {
        **judgement_json(series.judgement()),
        "series": {
            "wanted": series.wanted,
            "runs": [
                {
                    "run": run.judgement.run,
                    "verdict": run.judgement.verdict,
                    "failover": _interval(run.longest("failover")),
                    "outage": _interval(run.longest("outage")),
                    "total_outage": _interval(run.longest("total outage")),
                }
                for run in series.runs
            ],
            "percentiles": [
                {
                    "what": what,
                    "percent": percentile.percent,
                    "seconds": _interval(percentile.seconds) if percentile.known else None,
                    "between": [_number(percentile.between.lo), _number(percentile.between.hi)],
                }
                for what in ("failover", "outage")
                for percentile in series.percentiles(what)
            ],
        },
    }


def _total(judgement: Judgement) -> dict[str, int]:
    """Combine the counters of all drills, such as the number of stops or of observed nodes.

    Event counts are summed. For a percentage the minimum is used, and for a number of nodes or Raft
    groups the maximum.
    """
    total: dict[str, int] = {}
    for drill in judgement.drills:
        for name, count in drill.evidence.items():
            if name not in total:
                total[name] = count
            elif name.endswith("_percent"):
                total[name] = min(total[name], count)
            elif adds_up(name):
                total[name] += count
            else:
                total[name] = max(total[name], count)
    return total


def _write_rate(drill: DrillJudgement) -> json.WriteRate | None:
    if (rate := drill.write_rate) is None:
        return None
    return {
        "requested": rate.requested,
        "achieved": _number(rate.achieved),
        "before": rate.before and _number(rate.before),
        "after": rate.after and _number(rate.after),
        "generated": rate.generated,
        "bottleneck": rate.bottleneck,
        "reason": rate.reason,
    }


def _watches(watches: WatchSummary) -> json.Watches:
    return {
        "clients": watches.clients,
        "events": watches.received,
        "resumed": watches.resumed,
        "restarted": watches.restarted,
        "longest_stall": _number(watches.longest_stall),
        "stalled_on": watches.stalled_on,
    }


def _drill(drill: DrillJudgement) -> json.Drill:
    return {
        "drill": drill.drill,
        "verdict": drill.verdict,
        "seconds": _number(drill.end - drill.start),
        "evidence": dict(drill.evidence),
        "needed": dict(drill.needed),
        "lost": dict(drill.stores.lost),
        "lost_as_configured": drill.stores.lost_as_configured,
        "write_rate": _write_rate(drill),
        "upgrades": [_upgrade(step) for step in drill.upgrades.steps],
        "mixed_versions_seconds": _number(drill.upgrades.seconds),
        "kubectl": [
            {
                "server": changes.server,
                "failed": _interval(changes.failed),
                "recovered": changes.recovered,
                "slowest": None if changes.slowest is None else _number(changes.slowest),
            }
            for changes in drill.applied_changes
        ],
        "endpoints": [_endpoint(endpoint, drill) for endpoint in drill.endpoints],
        "messaging": [messaging_json(result, drill) for result in drill.messaging],
        "untested_messaging": list(drill.messaging_scope.untested),
        "probes": [
            {
                "name": probe.name,
                "kind": probe.kind,
                "limit": probe.limit,
                "failed": _interval(probe.failed),
                "longest": _interval(probe.longest),
                "recovered": probe.recovered,
                "exceeded_limit": probe.tripped is not None,
                "unknown_seconds": _number(probe.unknown),
                "error": probe.error or probe.why_unknown or None,
            }
            for probe in drill.probes
        ],
        "watches": _watches(drill.watches) if drill.watches else None,
        "not_exercised": [
            {
                "victim": f.victim,
                "group": f.group,
                "term": f.old_term,
                "why": str(f.outcome),
                "unobserved": f.unobserved,
            }
            for f in drill.failovers
            if f.outcome in {Outcome.NOT_EXERCISED, Outcome.NO_QUORUM}
        ],
        "longest_outage": _interval(drill.longest.get("total outage")),
        "counted_outage": _interval(drill.longest.get("outage")),
        "counted_failover": _interval(drill.longest.get("failover")),
        "counted_latency": _interval(drill.longest.get("latency")),
        "latency": latency_json(drill.latency),
        "journal_damaged": drill.damaged,
    }


def _endpoint(endpoint: EndpointResult, drill: DrillJudgement) -> json.Endpoint:
    return {
        "name": endpoint.name,
        "address": endpoint.address,
        "via": endpoint.via or None,
        "verdict": Verdict.of_endpoint(endpoint, drill.findings),
        "recovered": endpoint.recovered,
        "outage": _interval(endpoint.outage),
        "outages": {name: _interval(bounds) for name, bounds in endpoint.longest.items()},
        "counted_outage": _interval(endpoint.counted),
        "acknowledged_writes": endpoint.acknowledged,
        "failed_writes": endpoint.failed_writes,
        "failed_reads": endpoint.failed_reads,
        "stale_reads": endpoint.stale_reads,
        "lost": endpoint.lost,
        "lost_as_configured": endpoint.lost_as_configured,
        "last_error": endpoint.last_error or None,
    }


def _upgrade(step: Upgrade) -> json.Upgrade:
    return {
        "node": step.node,
        "back": step.back,
        "done": step.ended is not None,
        "old_version": step.old or None,
        "new_version": step.new or None,
        "seconds": None if step.ended is None else _number(step.ended - step.began),
        "outage": _number(step.outage.seconds) if step.outage else None,
        "outage_bounds": _interval(step.outage.bounds) if step.outage else None,
    }


def _finding(finding: Finding, drill: str) -> json.Finding:
    return {
        "drill": drill,
        "check": finding.check,
        "severity": finding.severity,
        "node": finding.node,
        "group": finding.group,
        "t": None if finding.t is None else _number(finding.t),
        "message": finding.message,
        "cause": finding.cause or None,
    }


def _recommendation(recommendation: Recommendation) -> json.Recommendation:
    return {
        "drill": recommendation.drill,
        "name": recommendation.name,
        "setting": recommendation.setting,
        "current": recommendation.current,
        "proposed": recommendation.proposed,
        "nodes": list(recommendation.nodes),
        "evidence": recommendation.evidence,
        "trade_off": recommendation.trade_off,
        "how": recommendation.how,
    }


def _failover(failover: Failover, drill: str) -> json.Failover:
    return {
        "drill": drill,
        "victim": failover.victim,
        "group": failover.group,
        "new_leader": failover.new_leader,
        "term": [failover.old_term, failover.new_term],
        "cause": failover.cause,
        "counted_from": failover.counts_from,
        "seconds_after_exit": _interval(failover.elected),
        "agreed_after_exit": _interval(failover.agreed),
        "predicted": _interval(failover.predicted),
        "place": failover.versus_expected or None,
        "censored": failover.outcome is Outcome.CENSORED,
        "unobserved": failover.unobserved,
    }


def _outage(outage: Outage, drill: str) -> json.Outage:
    return {
        "drill": drill,
        "via": outage.via or None,
        "from": _number(outage.start),
        "to": _number(outage.end) if outage.ended else None,
        "seconds": _number(outage.seconds),
        "lasted": _interval(outage.lasted),
        "bounds": _interval(outage.bounds),
        "unobserved_seconds": _number(outage.unobserved),
        "failed_writes": outage.failed,
        "cause": outage.cause or None,
    }


def _timeline(timeline: Timeline, drill: str) -> json.Timeline:
    return {
        "drill": drill,
        "victim": timeline.victim,
        "cause": timeline.cause,
        "signal": _interval(timeline.signalled),
        "gone": _interval(timeline.gone),
        "last_write": _interval(timeline.last_write),
        "groups": [
            {
                "group": moved.group,
                "term": [moved.old_term, moved.new_term],
                "new_leader": moved.new_leader,
                "higher_term": _interval(moved.raised),
                "elected": _interval(moved.elected),
                "agreed": _interval(moved.agreed),
            }
            for moved in timeline.groups
        ],
        "first_writes": {via: _interval(at) for via, at in timeline.first_writes.items()},
        "started": _interval(timeline.started),
        "ready": _interval(timeline.ready),
        "caught_up": _interval(timeline.caught_up),
        "rejoin": _interval(timeline.rejoin),
    }


def _rejoin(rejoin: Rejoin, drill: str) -> json.Rejoin:
    return {
        "drill": drill,
        "node": rejoin.node,
        "cause": rejoin.cause,
        "started": _interval(rejoin.started),
        "ready": _interval(rejoin.ready),
        "caught_up": _interval(rejoin.caught_up),
        "seconds": _interval(rejoin.lasted),
    }


def _exit(exit_: Exit) -> json.Exit:
    return {
        "node": exit_.node,
        "class": str(exit_.kind),
        "signal": exit_.signal or None,
        "seconds": _interval(exit_.latency),
        "status": exit_.status,
        "late": exit_.late,
        "why": exit_.why,
    }


def _interval(interval: Interval | None) -> list[float | None] | None:
    return None if interval is None else [_number(interval.lo), _number(interval.hi)]


def _number(value: float) -> float | None:
    return round(value, 6) if math.isfinite(value) else None
