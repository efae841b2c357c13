"""Convert a run's verdict, findings and measurements to `summary.json` and `report --json`."""

from __future__ import annotations

from typing import TYPE_CHECKING, cast

from raftfleet.analysis.failovers import Outcome
from raftfleet.checks.evidence import adds_up
from raftfleet.checks.finding import Severity
from raftfleet.claims import Holds, Violated

from .feature_report import feature_reports
from .json_values import json_interval, json_number

if TYPE_CHECKING:
    from raftfleet.analysis.exits import Exit
    from raftfleet.analysis.failover_timelines import Timeline
    from raftfleet.analysis.failovers import Failover
    from raftfleet.analysis.outages import Outage
    from raftfleet.analysis.rejoins import Rejoin
    from raftfleet.checks.finding import Finding
    from raftfleet.checks.recommendations import Recommendation
    from raftfleet.checks.series import Series
    from raftfleet.checks.verdict import DrillJudgement, Judgement
    from raftfleet.claims import Claim

    from . import summary_types as json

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
        "scope": "endpoints" if judgement.features.scope.endpoints else "nodes",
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
                    "failover": json_interval(run.longest("failover")),
                    "outage": json_interval(run.longest("outage")),
                    "total_outage": json_interval(run.longest("total outage")),
                    "exit": json_interval(run.longest("exit")),
                }
                for run in series.runs
            ],
            "percentiles": [
                {
                    "what": what,
                    "percent": percentile.percent,
                    "seconds": json_interval(percentile.seconds) if percentile.known else None,
                    "between": [
                        json_number(percentile.between.lo),
                        json_number(percentile.between.hi),
                    ],
                }
                for what in series.measures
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
        "achieved": json_number(rate.achieved),
        "before": rate.before and json_number(rate.before),
        "after": rate.after and json_number(rate.after),
        "generated": rate.generated,
        "bottleneck": rate.bottleneck,
        "reason": rate.reason,
    }


def _drill(drill: DrillJudgement) -> json.Drill:
    core: json.Drill = {
        "drill": drill.drill,
        "verdict": drill.verdict,
        "seconds": json_number(drill.end - drill.start),
        "evidence": dict(drill.evidence),
        "needed": dict(drill.needed),
        "lost": dict(drill.stores.lost),
        "lost_as_configured": drill.stores.lost_as_configured,
        "write_rate": _write_rate(drill),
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
        "longest_outage": json_interval(drill.longest.get("total outage")),
        "counted_outage": json_interval(drill.longest.get("outage")),
        "counted_exit": json_interval(drill.longest.get("exit")),
        "counted_failover": json_interval(drill.longest.get("failover")),
        "journal_damaged": drill.damaged,
        "claims": list(map(_claim, drill.claims)),
    }
    of_features = (item for report in feature_reports() for item in report.json(drill).items())
    return cast("json.Drill", {**core, **dict(of_features)})


def _claim(claim: Claim) -> json.Claim:
    if isinstance(claim, Holds):
        return {"subject": claim.subject, "outcome": "holds", "evidence": str(claim.evidence)}
    if isinstance(claim, Violated):
        return {"subject": claim.subject, "outcome": "violated", "message": claim.problem}
    message = f"{claim.label}: {claim.reason}"
    return {"subject": claim.subject, "outcome": "unknown", "message": message}


def _finding(finding: Finding, drill: str) -> json.Finding:
    return {
        "drill": drill,
        "check": finding.check,
        "severity": finding.severity,
        "node": finding.node,
        "group": finding.group,
        "t": None if finding.t is None else json_number(finding.t),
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
        "seconds_after_exit": json_interval(failover.elected),
        "agreed_after_exit": json_interval(failover.agreed),
        "predicted": json_interval(failover.predicted),
        "place": failover.versus_expected or None,
        "censored": failover.outcome is Outcome.CENSORED,
        "unobserved": failover.unobserved,
    }


def _outage(outage: Outage, drill: str) -> json.Outage:
    return {
        "drill": drill,
        "via": outage.via or None,
        "from": json_number(outage.start),
        "to": json_number(outage.end) if outage.ended else None,
        "seconds": json_number(outage.seconds),
        "lasted": json_interval(outage.lasted),
        "bounds": json_interval(outage.bounds),
        "unobserved_seconds": json_number(outage.unobserved),
        "failed_writes": outage.failed,
        "cause": outage.cause or None,
    }


def _timeline(timeline: Timeline, drill: str) -> json.Timeline:
    return {
        "drill": drill,
        "victim": timeline.victim,
        "cause": timeline.cause,
        "signal": json_interval(timeline.signalled),
        "gone": json_interval(timeline.gone),
        "last_write": json_interval(timeline.last_write),
        "groups": [
            {
                "group": moved.group,
                "term": [moved.old_term, moved.new_term],
                "new_leader": moved.new_leader,
                "higher_term": json_interval(moved.raised),
                "elected": json_interval(moved.elected),
                "agreed": json_interval(moved.agreed),
            }
            for moved in timeline.groups
        ],
        "first_writes": {via: json_interval(at) for via, at in timeline.first_writes.items()},
        "started": json_interval(timeline.started),
        "ready": json_interval(timeline.ready),
        "caught_up": json_interval(timeline.caught_up),
        "rejoin": json_interval(timeline.rejoin),
    }


def _rejoin(rejoin: Rejoin, drill: str) -> json.Rejoin:
    return {
        "drill": drill,
        "node": rejoin.node,
        "cause": rejoin.cause,
        "started": json_interval(rejoin.started),
        "ready": json_interval(rejoin.ready),
        "caught_up": json_interval(rejoin.caught_up),
        "seconds": json_interval(rejoin.lasted),
    }


def _exit(exit_: Exit) -> json.Exit:
    return {
        "node": exit_.node,
        "class": str(exit_.kind),
        "signal": exit_.signal or None,
        "seconds": json_interval(exit_.latency),
        "status": exit_.status,
        "late": exit_.late,
        "why": exit_.why,
    }
