"""Runs the checks on a journal, and derives the verdict from their findings."""

from raftfleet.judge.analysis.exits import Exit, ExitClass
from raftfleet.judge.analysis.failover_timelines import GroupMoved, Timeline
from raftfleet.judge.analysis.failovers import Failover, Outcome
from raftfleet.judge.analysis.outages import Outage
from raftfleet.judge.checks.all_checks import CHECKS, halting_checks
from raftfleet.judge.checks.finding import Finding, Severity

from .evidence import EVIDENCE, adds_up
from .judgement import judge
from .result import DrillJudgement, Judgement
from .verdicts import Verdict

__all__ = [
    "CHECKS",
    "EVIDENCE",
    "DrillJudgement",
    "Exit",
    "ExitClass",
    "Failover",
    "Finding",
    "GroupMoved",
    "Judgement",
    "Outage",
    "Outcome",
    "Severity",
    "Timeline",
    "Verdict",
    "adds_up",
    "halting_checks",
    "judge",
]
