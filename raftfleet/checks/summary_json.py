"""Convert a judgement to the JSON of `summary.json` and `analyze --json`."""

from __future__ import annotations

import math
from typing import TYPE_CHECKING

from raftfleet.analysis.failovers import Outcome

from .evidence import adds_up
from .finding import Severity

if TYPE_CHECKING:
    from raftfleet.analysis.exits import Exit
    from raftfleet.analysis.failover_timelines import Timeline
    from raftfleet.analysis.failovers import Failover
    from raftfleet.analysis.outages import Outage
    from raftfleet.analysis.rejoins import Rejoin
    from raftfleet.analysis.upgrades import Upgrade
    from raftfleet.journal.values import Interval

    from . import summary_types as json
    from .finding import Finding
    from .series import Series
    from .verdict import DrillJudgement, Judgement

__all__ = ["judgement_json", "series_json"]

_WEIGHT = (Severity.VIOLATION, Severity.GAP, Severity.WARNING, Severity.NOTE)


def judgement_json(judgement: Judgement) -> json.Summary:
    """Return a judgement as JSON-compatible values. Unknown bounds are null, never infinite."""
    rows = [_finding(finding, "") for finding in judgement.findings]
    for drill in judgement.drills:
        rows += [_finding(finding, drill.drill) for finding in drill.findings]
    rows.sort(key=lambda row: _WEIGHT.index(row["severity"]))
    return {
        "run": judgement.run,
        "verdict": judgement.verdict,
        "simulated": list(judgement.simulated),
        "drills": [_drill(drill) for drill in judgement.drills],
        "findings": rows,
        "failovers": [
            _failover(failover, drill.drill)
            for drill in judgement.drills
            for failover in drill.failovers
            if failover.outcome in {Outcome.ELECTED, Outcome.CENSORED}
        ],
        "exits": [_exit(one) for one in judgement.exits],
        "outages": [
            _outage(outage, drill.drill) for drill in judgement.drills for outage in drill.outages
        ],
        "timelines": [
            _timeline(one, drill.drill) for drill in judgement.drills for one in drill.timelines
        ],
        "rejoins": [
            _rejoin(one, drill.drill) for drill in judgement.drills for one in drill.rejoins
        ],
        "evidence": _total(judgement),
    }


def series_json(series: Series) -> json.Summary:
    """Return the combined judgement of a series as JSON-compatible values, with percentiles."""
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
                    "percent": one.percent,
                    "seconds": _interval(one.seconds) if one.known else None,
                    "between": [_number(one.between.lo), _number(one.between.hi)],
                }
                for what in ("failover", "outage")
                for one in series.percentiles(what)
            ],
        },
    }


def _total(judgement: Judgement) -> dict[str, int]:
    """Combine the evidence of all drills: sum the events, and take the extreme of the rest."""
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


def _drill(drill: DrillJudgement) -> json.Drill:
    return {
        "drill": drill.drill,
        "verdict": drill.verdict,
        "seconds": _number(drill.end - drill.start),
        "evidence": dict(drill.evidence),
        "needed": dict(drill.needed),
        "lost": dict(drill.stores.lost),
        "lost_as_configured": drill.stores.lost_as_configured,
        "upgrades": [_upgrade(one) for one in drill.upgrades.steps],
        "mixed_versions_seconds": _number(drill.upgrades.seconds),
        "kubectl": [
            {
                "server": one.server,
                "failed": _interval(one.failed),
                "recovered": one.recovered,
                "slowest": None if one.slowest is None else _number(one.slowest),
            }
            for one in drill.applied_changes
        ],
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
        "journal_damaged": drill.damaged,
    }


def _upgrade(one: Upgrade) -> json.Upgrade:
    return {
        "node": one.node,
        "back": one.back,
        "done": one.ended is not None,
        "old_version": one.old or None,
        "new_version": one.new or None,
        "seconds": None if one.ended is None else _number(one.ended - one.began),
        "outage": _number(one.outage.seconds) if one.outage else None,
        "outage_bounds": _interval(one.outage.bounds) if one.outage else None,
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
        "place": failover.versus_promise or None,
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


def _timeline(one: Timeline, drill: str) -> json.Timeline:
    return {
        "drill": drill,
        "victim": one.victim,
        "cause": one.cause,
        "signal": _interval(one.signalled),
        "gone": _interval(one.gone),
        "last_write": _interval(one.last_write),
        "groups": [
            {
                "group": moved.group,
                "term": [moved.old_term, moved.new_term],
                "new_leader": moved.new_leader,
                "higher_term": _interval(moved.raised),
                "elected": _interval(moved.elected),
                "agreed": _interval(moved.agreed),
            }
            for moved in one.groups
        ],
        "first_writes": {via: _interval(at) for via, at in one.first_writes.items()},
        "started": _interval(one.started),
        "ready": _interval(one.ready),
        "caught_up": _interval(one.caught_up),
        "rejoin": _interval(one.rejoin),
    }


def _rejoin(one: Rejoin, drill: str) -> json.Rejoin:
    return {
        "drill": drill,
        "node": one.node,
        "cause": one.cause,
        "started": _interval(one.started),
        "ready": _interval(one.ready),
        "caught_up": _interval(one.caught_up),
        "seconds": _interval(one.lasted),
    }


def _exit(one: Exit) -> json.Exit:
    return {
        "node": one.node,
        "class": str(one.kind),
        "signal": one.signal or None,
        "seconds": _interval(one.latency),
        "status": one.status,
        "late": one.late,
        "why": one.why,
    }


def _interval(interval: Interval | None) -> list[float | None] | None:
    return None if interval is None else [_number(interval.lo), _number(interval.hi)]


def _number(value: float) -> float | None:
    return round(value, 6) if math.isfinite(value) else None
