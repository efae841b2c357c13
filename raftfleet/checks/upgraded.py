"""`upgraded`: every upgraded node must start, and report its new version at the end."""

from __future__ import annotations

from typing import TYPE_CHECKING

from raftfleet.journal.cluster_state import ProcessState

from .finding import Check, Finding, Severity

if TYPE_CHECKING:
    from collections.abc import Iterator

    from raftfleet.analysis.drill import DrillFacts
    from raftfleet.analysis.upgrades import Upgrade

__all__ = ["UPGRADED"]

_NAME = "upgraded"


def _judge(window: DrillFacts) -> Iterator[Finding]:
    for number, one in enumerate(window.upgrades.steps, 1):
        if one.ended is None:
            yield _failed(window, one, number)
    for one in {one.node: one for one in window.upgrades.steps}.values():
        says = window.after.node(one.node).version
        if one.ended and one.new and says and says != one.new:
            text = f"{one.node} reports version {says} at the end of the drill, but was upgraded to {one.new}"
            yield Finding(_NAME, Severity.VIOLATION, text, one.node)


def _failed(window: DrillFacts, one: Upgrade, number: int) -> Finding:
    """Return a finding with the failed step, its error and the node's resulting state."""
    if window.cut and not one.failed:
        text = (
            f"it is unknown whether {one.node} started with its new binary: the drill ended early"
        )
        return Finding(_NAME, Severity.GAP, text, one.node, t=one.began)
    node = window.after.node(one.node)
    now = "is down" if node.process is ProcessState.DOWN else f"runs {node.version}".rstrip()
    what = "be rolled back" if one.back else "be upgraded"
    text = f"{one.node} could not {what} in step {number}, and {now} now: {one.failed}"
    return Finding(_NAME, Severity.VIOLATION, text, one.node, t=one.began)


UPGRADED = Check(
    _NAME, _judge, hint="read the node's log and console output in logs/ of the run directory"
)
