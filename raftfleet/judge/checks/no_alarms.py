"""`no-alarms` (warning): no node may raise an alarm, such as for an exhausted storage quota.

An alarm that is still active after the last drill of a run fails that drill.
"""

from collections.abc import Iterator

from raftfleet.domain.values import describe_group
lazy from raftfleet.judge.analysis.drill import DrillFacts

from .finding import Check, Examines, Finding, Severity
from .statuses import STATUSES
from .traits import Excuse, Stage, Traits

__all__ = ["NO_ALARMS"]

_NAME = "no-alarms"


def _judge(window: DrillFacts) -> Iterator[Finding]:
    raised: dict[tuple[str, str], dict[str, float]] = {}
    for view in (*window.opening, *window.status_changes):
        for alarm in view.status.alarms:
            raised.setdefault((view.group, alarm), {}).setdefault(view.node, view.t)
    for (group, alarm), nodes in raised.items():
        text = f"{describe_group(group)}: {' and '.join(sorted(nodes))} raised the alarm {alarm}"
        yield Finding(_NAME, Severity.WARNING, text, group=group, t=min(nodes.values()))


def _statuses(window: DrillFacts) -> int:
    return STATUSES.count(window) if window.cluster and window.cluster.reports_alarms else 0


NO_ALARMS = Check(
    _NAME,
    _judge,
    hint="see the system's manual for the meaning of the alarm and how to clear it",
    examines=Examines(
        STATUSES.noun, _statuses, absent="no node reported whether it has alarms", continuous=True
    ),
    traits=Traits(Stage.PROCESS, Excuse.EARLIER_HOLE, rank=7),
)
