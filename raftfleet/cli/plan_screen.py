"""Formats the output of `drill --plan`, as a one-screen summary or as a table of steps."""

from __future__ import annotations

import math
from itertools import groupby
from typing import TYPE_CHECKING

from raftfleet.analysis.limits import LOST_WRITES, limit_amount, limit_name
from raftfleet.plan.impact import impact_of
from raftfleet.report.text import aligned, cells, one_line, shortened

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from raftfleet.plan.dry_run import DryRun
    from raftfleet.plan.impact import Impact, PlannedFault

__all__ = ["plan_json", "step_table", "summary_lines"]

_WIDTH, _HEIGHT = 80, 23
_NODES = 30
_LEAST_ROOM = 6


def summary_lines(plans: Sequence[DryRun], above: Sequence[str] = ()) -> Iterator[str]:
    """Yield a summary of the planned drills: affected nodes, duration and worst expected outage.

    ``above`` holds the lines that were already printed. The summary is shortened so that it fits on
    one screen together with those lines.
    """
    impacts = [impact_of(plan.actions) for plan in plans]
    rows = [list(_impact_rows(impact.harms)) for impact in impacts]
    failures = [line for plan in plans for line in _caveats(plan)]
    by_host = any(action.host_undoes for plan in plans for action in plan.actions)
    last = ["If this run is killed, the hosts undo its faults after 15 s."] if by_host else []
    last += _limit_lines(plans)
    hashing = dict.fromkeys(plan.hashing for plan in plans if plan.hashing)
    last += [f"{text[0].upper()}{text[1:]}." for text in hashing]
    last.append("Add -v to see each step with its command and worst-case duration.")
    taken = sum(-(-cells(line) // _WIDTH) or 1 for line in [*above, *failures, *last])
    room = max(_HEIGHT - taken - 1, _LEAST_ROOM)  # many findings must not displace the plan
    most = room if len(plans) <= room else room - 1
    share = (room - len(plans)) // len(plans)
    yield ""
    for plan, impact, harms in list(zip(plans, impacts, rows, strict=True))[:most]:
        yield shortened(f"{_title(plan)}: {_length(impact)}", _WIDTH)
        # The terminal wraps a long row. Cutting it would hide the node or the fault.
        height = max((-(-(cells(line) + 2) // _WIDTH) for line in aligned(harms)), default=1)
        shown = harms if len(harms) * height <= share else harms[: max(0, share - 1) // height]
        yield from (f"  {line}" for line in aligned(shown))
        if len(harms) > len(shown) and share > 0:
            yield f"  and {len(harms) - len(shown)} more"
    if len(plans) > most:
        yield f"and {len(plans) - most} more"
    yield from failures
    yield from last


def plan_json(plan: DryRun) -> dict[str, object]:
    """Return one planned drill for `drill --plan --json`."""
    impact = impact_of(plan.actions)
    return {
        "drill": plan.step.path.stem,
        "seconds": round(impact.seconds, 1),
        "worst_outage": round(impact.outage, 1),
        "steps": [
            {"host": step.host, "action": step.does, "margin": step.margin, "undo": step.undo}
            for step in plan.actions
        ],
        "limits": [
            {
                "name": limit_name(key),
                "writes" if key == LOST_WRITES else "seconds": amount,
                "source": source,
            }
            for key, amount, source in plan.limits
        ],
        "caveats": [line.strip() for line in _caveats(plan)],
    }


def _limit_lines(plans: Sequence[DryRun]) -> Iterator[str]:
    """Yield the limits in force. A line names its drills unless it applies to all."""
    drills: dict[str, list[str]] = {}
    for plan in plans:
        limits = (f"{limit_name(key)} {limit_amount(key, most)}" for key, most, _ in plan.limits)
        drills.setdefault(", ".join(limits), []).append(plan.step.path.stem)
    for text, names in drills.items():
        if text:
            of = f" of {', '.join(dict.fromkeys(names))}" if len(drills) > 1 else ""
            yield one_line(f"Limits{of}: {text}.")


def _title(plan: DryRun) -> str:
    variables = " ".join(f"{name}={value}" for name, value in plan.step.extra_vars.items())
    return f"PLAN [{plan.step.path.stem}] {variables}".rstrip()


def _length(impact: Impact) -> str:
    if not impact.harms:
        outage = "nothing is stopped or broken"
    elif math.isinf(impact.outage):
        outage = "then no writes (no quorum is left)"
    elif impact.outage:
        outage = f"at worst {impact.outage:.0f} s without a write"
    else:
        outage = "writes continue through the other nodes"
    return f"about {_time(impact.seconds)}, {outage}"


def _time(seconds: float) -> str:
    return f"{seconds:.0f} s" if seconds < 90 else f"{seconds / 60:.0f} min"


def _impact_rows(harms: Sequence[PlannedFault]) -> Iterator[tuple[str, str, str, str]]:
    """Yield a table row (time, nodes, fault, how it is undone) for each planned fault.

    Consecutive faults of the same kind share a row.
    """
    for what, several in groupby(harms, key=lambda harm: harm.what.partition(" from ")[0]):
        same = list(several)
        first = same[0]
        names = [*dict.fromkeys(harm.node for harm in same)]
        nodes = ", ".join(names)
        if cells(nodes) > _NODES and names[1:]:
            nodes = f"{names[0]} and {len(names) - 1} more"
        times = f"{what}, {len(same)} times" if len(same) > 1 else first.what
        yield f"after {_time(first.after)}", nodes, times, _undo(same)


def _undo(same: Sequence[PlannedFault]) -> str:
    lasting = [harm.until - harm.after for harm in same if harm.until is not None]
    if len(lasting) < len(same):
        return same[0].undo.removeprefix("none: it ").partition(", or ")[0]
    each = "each " if len(same) > 1 else ""
    back = "up again" if same[0].what.startswith("upgrade") else "undone"
    return f"{each}{back} {_time(max(lasting))} later"


def step_table(plans: Sequence[DryRun], nodes: int) -> Iterator[str]:
    """Yield a table of all planned steps: host, action, worst-case duration and undo action."""
    for plan in plans:
        yield ""
        yield _title(plan)
        rows = [("step", "host", "action", "at worst", "margin", "undo")]
        rows += [
            (
                str(number),
                action.host,
                one_line(action.does),
                f"{action.worst:.0f} s",
                f"{action.margin:+d}",
                one_line(action.undo) or "-",
            )
            for number, action in enumerate(plan.actions, 1)
        ]
        yield from (f"  {line}" for line in aligned(rows))
        yield (
            f"  {len(plan.actions)} steps, {sum(action.worst for action in plan.actions):.0f} s in the "
            f"worst case; margin: how many more of the {nodes} nodes can fail without losing quorum"
        )
        for key, amount, source in plan.limits:
            yield f"  limit: {limit_name(key)} {limit_amount(key, amount)} ({one_line(source)})"
        yield from _caveats(plan)


def _caveats(plan: DryRun) -> Iterator[str]:
    """Yield the warning lines that `--plan` prints for one drill.

    They report units that systemd would also stop, an upgrade that cannot be rolled back, and tasks
    that would be skipped or would fail.
    """
    for effect in plan.side_effects:
        yield f"  {one_line(effect)}"
    if plan.one_way:
        yield f"  {one_line(plan.one_way)}"
    for name, why in plan.skipped.items():
        yield f"  it would skip {one_line(name)!r}, and be inconclusive: {one_line(why)}"
    for failure in plan.failures:
        yield f"  it would fail: {one_line(failure)}"
