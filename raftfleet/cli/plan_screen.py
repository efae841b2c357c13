"""What `drill --plan` prints: the plan on one screen, or each of its steps."""

from __future__ import annotations

import math
from itertools import groupby
from typing import TYPE_CHECKING

from raftfleet.plan.impact import outlook
from raftfleet.report.text import aligned, cells, one_line, shortened

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from raftfleet.plan.impact import Harm, Outlook
    from raftfleet.session.dry_run import DryRun

__all__ = ["every_step", "in_short"]

_WIDTH, _HEIGHT = 80, 23
_NODES = 30


def in_short(plans: Sequence[DryRun], above: Sequence[str] = ()) -> Iterator[str]:
    """Yield who is touched when, how long it takes and the worst outage to expect, on one screen.

    ``above`` are the lines that stand on the screen already.
    """
    looks = [outlook(plan.actions) for plan in plans]
    rows = [list(_harms(look.harms)) for look in looks]
    failures = [line for plan in plans for line in _not_done(plan)]
    by_host = any("by its host" in harm.undo for look in looks for harm in look.harms)
    last = ["If this run dies, the hosts undo it 15 s later."] if by_host else []
    hashing = dict.fromkeys(plan.hashing for plan in plans if plan.hashing)
    last += [f"{text[0].upper()}{text[1:]}." for text in hashing]
    last.append("Each step, with its command and worst case: add -v")
    taken = sum(-(-cells(line) // _WIDTH) or 1 for line in [*above, *failures, *last])
    room = _HEIGHT - taken - 1
    most = room if len(plans) <= room else room - 1
    share = (room - len(plans)) // len(plans)
    yield ""
    for plan, look, harms in list(zip(plans, looks, rows, strict=True))[:most]:
        yield shortened(f"{_title(plan)}: {_length(look)}", _WIDTH)
        shown = harms if len(harms) <= share else harms[: max(0, share - 1)]
        yield from (shortened(f"  {line}", _WIDTH) for line in aligned(shown))
        if len(harms) > len(shown) and share > 0:
            yield f"  and {len(harms) - len(shown)} more"
    if len(plans) > most:
        yield f"and {len(plans) - most} more"
    yield from failures
    yield from last


def _title(plan: DryRun) -> str:
    variables = " ".join(f"{name}={value}" for name, value in plan.step.extra_vars.items())
    return f"PLAN [{plan.step.path.stem}] {variables}".rstrip()


def _length(look: Outlook) -> str:
    if not look.harms:
        outage = "nothing is stopped or broken"
    elif math.isinf(look.outage):
        outage = "then no writes, as too few nodes are left"
    elif look.outage:
        outage = f"at worst {look.outage:.0f} s without a write"
    else:
        outage = "writes go on through the other nodes"
    return f"about {_time(look.seconds)}, {outage}"


def _time(seconds: float) -> str:
    return f"{seconds:.0f} s" if seconds < 90 else f"{seconds / 60:.0f} min"


def _harms(harms: Sequence[Harm]) -> Iterator[tuple[str, str, str, str]]:
    """Yield when, who, what and its undo; what is done several times in a row is one of them."""
    for what, several in groupby(harms, key=lambda harm: harm.what.partition(" from ")[0]):
        same = list(several)
        first = same[0]
        nodes = shortened(", ".join(dict.fromkeys(harm.node for harm in same)), _NODES)
        times = f"{what}, {len(same)} times" if len(same) > 1 else first.what
        yield f"after {_time(first.after)}", nodes, times, _undo(same)


def _undo(same: Sequence[Harm]) -> str:
    lasting = [harm.until - harm.after for harm in same if harm.until is not None]
    if len(lasting) < len(same):
        return same[0].undo.removeprefix("none: it ").partition(", or ")[0]
    each = "each " if len(same) > 1 else ""
    back = "up again" if same[0].what.startswith("upgrade") else "undone"
    return f"{each}{back} {_time(max(lasting))} later"


def every_step(plans: Sequence[DryRun], nodes: int) -> Iterator[str]:
    """Yield each step: who, what, how it is undone, the longest it can take."""
    for plan in plans:
        yield ""
        yield _title(plan)
        rows = [("step", "host", "does", "at worst", "margin", "undo")]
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
            f"  {len(plan.actions)} steps, {sum(one.worst for one in plan.actions):.0f} s at the very "
            f"worst; margin: nodes of {nodes} that could be lost besides, with a quorum left"
        )
        yield from _not_done(plan)


def _not_done(plan: DryRun) -> Iterator[str]:
    """Yield side effects, irreversible steps, and the tasks that would be skipped or fail."""
    for effect in plan.side_effects:
        yield f"  {one_line(effect)}"
    if plan.one_way:
        yield f"  {one_line(plan.one_way)}"
    for name, why in plan.skipped.items():
        yield f"  it would skip {one_line(name)!r}, and be inconclusive: {one_line(why)}"
    for failure in plan.failures:
        yield f"  it would fail: {one_line(failure)}"
