"""The HTML report of a single run, `report.html`."""

import time
from collections.abc import Sequence
from pathlib import PurePath
from typing import Final
from urllib.parse import quote

from raftfleet.domain.claims import Claim, Holds, Violated
from raftfleet.journal import events as ev
from raftfleet.judge.report.feature_report import feature_reports
from raftfleet.judge.report.many_failovers import describe_dynamic
from raftfleet.judge.report.table_cells import wide_table_cells
from raftfleet.judge.report.verdict_lines import headline, result_rows
from raftfleet.util.suggestions import shell_words
lazy from raftfleet.journal.reader import Journal
lazy from raftfleet.judge.verdict import Judgement

from .exceeded_limits import exceeded_limits
from .failover_rows import failover_rows
from .render import render
from .roles import leader_kind
from .timeline import timeline

__all__ = ["run_page"]

_LEGEND: Final = (
    ("follower", "follower"),
    ("candidate", "candidate"),
    ("peer", "accepts writes"),
    ("waiting", "does not accept writes"),
    ("starting", "starting"),
    ("stopping", "shutting down"),
    ("down", "down"),
    ("away", "paused or partitioned"),
    ("silent", "no status response"),
    ("leaderless", "no leader"),
    ("expected", "expected range of the election"),
    ("write ok", "writes acknowledged"),
    ("write late", "acknowledged slowly"),
    ("write lost", "acknowledged, but lost"),
    ("write refused", "writes refused"),
    ("write unknown", "writes with unknown outcome"),
    ("write skipped", "writes not sent"),
    ("outage", "outage of that lane's clients"),
)


def run_page(judgement: Judgement, journal: Journal) -> str:
    """Return the HTML report of a run, given its check results (``judgement``) and its journal."""
    summary = judgement.summary
    drawn = timeline(judgement, journal)
    kinds = {mark.kind for lane in drawn.lanes for mark in lane.marks}
    rows = failover_rows(judgement)
    reports = feature_reports()
    legend = [*_LEGEND, *(entry for report in reports for entry in report.legend)]
    leaders = [
        (leader_kind(position), f"{node} is leader") for position, node in enumerate(summary.nodes)
    ]
    run = next(iter(journal.of(ev.RunStarted)), None)

    def moment(lo: float, hi: float | None = None, group: str | None = None) -> str:
        """Return a URL fragment that zooms the report's timeline to the times from ``lo`` to ``hi``.

        With ``group``, the fragment also filters the timeline to that Raft group.
        """
        hi = lo if hi is None else hi
        around = max(0.2, hi - lo)
        place = f"#t={lo - drawn.zero - around:.3f}..{hi - drawn.zero + around:.3f}"
        return f"{place}&group={quote(group, safe='')}" if group else place

    return render(
        "report.html",
        ("charts.js", "timeline.js"),
        summary=summary,
        cluster=_cluster(journal),
        started=time.strftime("%Y-%m-%d %H:%M:%S UTC", time.gmtime(drawn.wall)),
        exceeded=exceeded_limits(judgement.drills),
        headline=headline(summary) if judgement.has_verdict else "no drill",
        answers=result_rows(summary),
        drills=[wide_table_cells(drill) for drill in summary.drills],
        judgement=judgement,
        claim_cells=_claim_cells,
        timeline=drawn,
        moment=moment,
        legend=[*leaders, *(entry for entry in legend if entry[0] in kinds)],
        sections=[(report.section_before, report.section(judgement, moment)) for report in reports],
        failovers=rows,
        dynamic_failovers=describe_dynamic(row.failover for row in rows),
        longest=max((row.until for row in rows), default=1.0),
        logs=_logs(journal),
        repeat=_command(summary.argv),
        run=run,
    )


def _cluster(journal: Journal) -> str:
    names = [event.cluster for event in journal.of(ev.DrillsRequested)]
    names += [event.cluster or event.system for event in journal.of(ev.ClusterDescribed)]
    return names[-1] if names else ""


def _claim_cells(claim: Claim) -> tuple[str, str, str]:
    """Return the CSS class, the outcome and the explanation of a claim."""
    if isinstance(claim, Holds):
        return "pass", "holds", str(claim.evidence)
    if isinstance(claim, Violated):
        return "fail", "violated", claim.problem
    return "inconclusive", claim.label, claim.reason


def _command(argv: Sequence[str]) -> str:
    """Return the command line that repeats a run, or "" if the journal did not record it."""
    names = [PurePath(path.removesuffix("/__main__.py")).name for path in argv[:1]]
    return " ".join(shell_words([*names, *argv[1:]]))


def _logs(journal: Journal) -> dict[str, list[str]]:
    """Return the paths of each node's collected log files, relative to the run directory."""
    kept: dict[str, list[str]] = {}
    for log in journal.of(ev.LogCollected):
        of_node = kept.setdefault(log.node, [])
        if log.kept and log.lines and log.kept not in of_node:
            of_node.append(log.kept)
    return kept
