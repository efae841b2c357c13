"""`upgraded`: every upgraded node must start, and report its new version at the end."""

from collections.abc import Iterator

from raftfleet.domain.cluster.cluster_state import ProcessState
from raftfleet.judge.checks.finding import Check, Counter, Examines, Finding, Severity
from raftfleet.judge.checks.standard import after_task
from raftfleet.judge.checks.traits import Excuse, Precedence, Stage, Trait, Traits
lazy from raftfleet.judge.analysis.drill import DrillFacts

from .result import Upgrade, Upgrades

__all__ = ["UPGRADED", "UPGRADES", "VERSION_CHANGES"]

_NAME = "upgraded"


def _judge(window: DrillFacts) -> Iterator[Finding]:
    for number, step in enumerate(window.result(Upgrades).steps, 1):
        if step.ended is None:
            yield _failed(window, step, number)
    for step in {step.node: step for step in window.result(Upgrades).steps}.values():
        version = window.after.node(step.node).version
        if step.ended and step.new and version and version != step.new:
            text = f"{step.node} reports version {version} at the end of the drill, but was upgraded to {step.new}"
            yield Finding(_NAME, Severity.VIOLATION, text, step.node)


def _failed(window: DrillFacts, step: Upgrade, number: int) -> Finding:
    if window.cut and not step.failed:
        text = (
            f"it is unknown whether {step.node} started with its new binary: the drill ended early"
        )
        return Finding(_NAME, Severity.GAP, text, step.node, t=step.began)
    node = window.after.node(step.node)
    running = f"runs {node.version}" if node.version else "is running"
    now = "is down" if node.process is ProcessState.DOWN else running
    what = "be rolled back" if step.back else "be upgraded"
    error = _fatal_error(window, step)
    reason = f"it logged {error!r}. {step.failed}" if error else step.failed
    text = f"{step.node} could not {what} in step {number}, and {now} now: {reason}"
    return Finding(_NAME, Severity.VIOLATION, text, step.node, t=step.began, has_cause=bool(error))


def _fatal_error(window: DrillFacts, step: Upgrade) -> str:
    """Return the last error of the step's new process if it exited by itself, or ""."""
    new = next((p for p in window.present if p.node == step.node and p.began >= step.began), None)
    if new is None or new.ended is None or new.signals:
        return ""
    return window.run.logs.last_error(new, new.ended.hi)


UPGRADED = Check(
    _NAME,
    _judge,
    hint="upgrade no other node. Look up the node's error in the upgrade notes of the new version, and check the supported upgrade path",
    examines=Examines(
        "upgrade",
        lambda window: len(window.result(Upgrades).steps),
        absent="no node was upgraded",
        parts=lambda window: window.result(Upgrades).claims,
    ),
    traits=Traits(
        Stage.PROCESS,
        Excuse.HOLE | Excuse.NODE_FAULT,
        own_node=Excuse.SLOWDOWN,
        flags=Trait.DATED_LATE,
        rank=5,
        standard=after_task("raft_upgrade"),
        precedence=Precedence.NODE_NOT_BACK,
    ),
)
UPGRADES = Counter(
    "upgrades",
    lambda window: sum(step.ended is not None for step in window.result(Upgrades).steps),
    "Nodes that were upgraded or rolled back.",
)
VERSION_CHANGES = Counter(
    "version_changes",
    lambda window: sum(bool(step.changed) for step in window.result(Upgrades).steps),
    "Upgraded or rolled back nodes that then reported a different version.",
)
