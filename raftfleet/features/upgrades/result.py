"""Find the upgrades of individual nodes, and how long the cluster ran mixed versions."""

import math
from collections.abc import Sequence
from itertools import pairwise
from typing import Final, Self

from raftfleet.domain.claims import UnknownClaim
from raftfleet.journal import events as ev
from raftfleet.judge.analysis.feature_results import FeatureResult
from raftfleet.util.reasons import LAST_LINES
from raftfleet.util.record import Record
lazy from raftfleet.judge.analysis.drill import DrillFacts
lazy from raftfleet.judge.analysis.outages import Outage
lazy from raftfleet.judge.analysis.processes import NodeProcess
lazy from raftfleet.judge.analysis.window import Window

__all__ = ["Upgrade", "Upgrades"]

_UPGRADE_MODULE: Final = "raft_upgrade"
_LOG: Final = f"\n{LAST_LINES}\n"


class Upgrade(Record, frozen=True):
    """The upgrade of one node's binary or settings.

    Attributes:
        back: This step is a rollback.
        began: When the step began, before the node was changed.
        ended: When the node was up again, or None if it never was.
        old: The version that the node reported before, or an empty string.
        new: The version that the node reported afterwards, or an empty string.
        changed: Whether the version or the binary changed, or None if that is unknown.
        failed: The error that ended the step early.
        outage: The longest outage that began during the step.
    """

    node: str
    back: bool
    began: float
    ended: float | None
    old: str
    new: str
    changed: bool | None
    failed: str
    outage: Outage | None


class Upgrades(FeatureResult, frozen=True):
    """The node upgrades of a drill, and how long the cluster ran mixed versions.

    ``mixed`` lists the versions that ran at the same time, and ``seconds`` is for how long.
    """

    steps: tuple[Upgrade, ...] = ()
    mixed: tuple[str, ...] = ()
    seconds: float = 0.0

    @classmethod
    def of(cls, drill: DrillFacts) -> Self:
        """Find the upgrade steps of a drill, each with the longest outage that it caused."""
        begun, outages = drill.of(ev.UpgradeBegan), drill.outages
        ends = [*(began.t for began in begun[1:]), drill.end][: len(begun)]
        steps = tuple(
            _upgrade(drill, began, until, [o for o in outages if _began_during(o, began.t, until)])
            for began, until in zip(begun, ends, strict=True)
        )
        return cls(steps, *_mixed_versions(drill))

    @classmethod
    def combined(cls, results: Sequence[Self]) -> Self:
        """Return the steps of several drills, and their total time with mixed versions."""
        return cls(
            steps=tuple(step for result in results for step in result.steps),
            mixed=tuple(sorted({version for result in results for version in result.mixed})),
            seconds=sum(result.seconds for result in results),
        )

    @property
    def claims(self) -> list[UnknownClaim]:
        """The upgraded nodes that reported no version afterwards."""
        nodes = ", ".join(sorted({step.node for step in self.steps if step.ended and not step.new}))
        return (
            [UnknownClaim("versions", f"{nodes} reported none", comparison=True, minor=True)]
            if nodes
            else []
        )


def _began_during(outage: Outage, lo: float, hi: float) -> bool:
    latest_start = outage.end if outage.gaps else outage.start
    return not outage.via and outage.start < hi and latest_start >= lo


def _upgrade(
    window: Window, began: ev.UpgradeBegan, until: float, outages: Sequence[Outage]
) -> Upgrade:
    node = began.node
    ended = next(
        (e.t for e in window.of(ev.UpgradeEnded) if e.node == node and began.t <= e.t <= until),
        None,
    )
    versions = [event for event in window.run.journal.of(ev.NodeVersion) if event.node == node]
    old = next((event.version for event in reversed(versions) if event.t <= began.t), "")
    new = next((event.version for event in versions if ended and began.t < event.t <= ended), "")
    return Upgrade(
        node=node,
        back=began.back,
        began=began.t,
        ended=ended,
        old=old,
        new=new,
        changed=old != new if old and new else _executable_changed(window, node, began.t, ended),
        failed="" if ended else _failure(window, began.t, until),
        outage=max(outages, key=lambda outage: outage.seconds, default=None),
    )


def _executable_changed(
    window: Window, node: str, began: float, ended: float | None
) -> bool | None:
    """Return whether a different executable ran after the upgrade, or None if unknown."""
    started = [process.started for process in window.run.processes.get(node, ()) if process.started]
    before = [start.executable for start in started if start.at.lo <= began]
    after = [start.executable for start in started if ended and began < start.at.lo <= ended]
    known = before and after and before[-1] and after[-1]
    return before[-1] != after[-1] if known else None


def _failure(window: Window, since: float, until: float) -> str:
    tasks = {task.task: task for task in window.of(ev.TaskStarted)}
    for result in window.of(ev.TaskResult):
        wrong = result.status in {"failed", "unreachable"} and not result.ignored
        if since <= result.t <= until and wrong:
            why, _, log_tail = str(result.result.get("msg", "")).partition(_LOG)
            why = why.partition("\n")[0]
            why += (
                f"; last log line: {log_tail.strip().splitlines()[-1].strip()}"
                if log_tail.strip()
                else ""
            )
            task = tasks.get(result.task)
            return (
                why
                if task is None or task.module == _UPGRADE_MODULE
                else f"{task.name!r} failed: {why}"
            )
    return ""


def _mixed_versions(window: Window) -> tuple[tuple[str, ...], float]:
    """Return the versions that ran concurrently during a drill, and for how many seconds."""
    running = [
        (max(lo, window.start), min(hi, window.end), version)
        for processes in window.run.processes.values()
        for lo, hi, version in _versions(window, processes)
    ]
    moments = sorted({t for lo, hi, _ in running for t in (lo, hi) if lo < hi})
    mixed, seconds = set[str](), 0.0
    for begin, end in pairwise(moments):
        versions = {version for lo, hi, version in running if lo <= begin and hi >= end}
        if len(versions) > 1:
            mixed |= versions
            seconds += end - begin
    return tuple(sorted(mixed)), seconds


def _versions(window: Window, processes: Sequence[NodeProcess]) -> list[tuple[float, float, str]]:
    """Return the start, end and version of each process of one node during the drill."""
    versions = [
        event for event in window.run.journal.of(ev.NodeVersion) if event.node == processes[0].node
    ]
    periods = []
    for process in processes:
        end = process.exited.at.hi if process.exited else process.vanished or math.inf
        if end < window.start or process.began > window.end:
            continue
        version = next((event.version for event in versions if process.began <= event.t <= end), "")
        if version:
            periods.append((process.began, end, version))
    return periods
