"""A drill's row in the tables of the terminal, HTML, Markdown, JUnit and `validate`."""

import math
from collections.abc import Callable

from raftfleet.domain.drill_names import listed_name
from raftfleet.domain.values import Interval
from raftfleet.judge.analysis.contribution import LossKind
from raftfleet.judge.verdict import ExitClass, Verdict
from raftfleet.util.redaction import one_line
lazy from raftfleet.judge.verdict.summary import DrillSummary

from .text import duration_range, precise_range
from .verdict_lines import expected_text, hidden_failover, untimed_change
from .verdict_loss import loss_cell

__all__ = ["result_cells", "table_cells", "wide_table_cells"]


def table_cells(drill: DrillSummary) -> dict[str, str]:
    """Return a drill's row in the terminal's table, which has only room for upper bounds."""
    cells, slowest = _cells(drill), drill.slowest
    if slowest and slowest.elected and not (slowest.unobserved or drill.only_handovers):
        cells["failover"] = _upper_bound(drill.timings["failover"].bounds, duration_range)
    exit_ = None if drill.unclean or drill.damaged else drill.timings.get("exit")
    if exit_ and not exit_.bounds.imprecise:
        cells["exits"] = _upper_bound(exit_.bounds, precise_range)
    return cells


def _upper_bound(bounds: Interval, format_range: Callable[[Interval], str]) -> str:
    """Format the upper bound, rounded up, or the whole range if it has none."""
    upper = Interval(0.0, bounds.hi) if math.isfinite(bounds.hi) else bounds
    return format_range(upper).removeprefix("< ")


def _cells(drill: DrillSummary) -> dict[str, str]:
    expected, loss = "-", drill.loss
    if drill.slowest and (drill.slowest.predicted or drill.failover_limit):
        expected = {Verdict.PASS: "yes", Verdict.FAIL: "no"}.get(expected_text(drill)[1], "unknown")
        if expected == "yes" and hidden_failover(drill):
            expected = "unknown"
    cells = {
        "drill": one_line(listed_name(drill.drill)),
        "target": drill.target or "-",
        "verdict": str(drill.verdict),
        "failover": _failover_cell(drill),
        "expected": expected,
        "outage": _outage_cell(drill),
        "lost": loss_cell(loss.kind, loss.count, loss.subject),
        "exits": _exits_cell(drill),
    }
    return cells | dict.fromkeys(("expected", "exits") if drill.damaged else (), "unknown")


def wide_table_cells(drill: DrillSummary) -> dict[str, str]:
    """Return a drill's row in a table that has room for ranges, and for whose outage it is."""
    cells = _cells(drill)
    if drill.unclean and (exit_ := drill.timings.get("exit")):
        cells["exits"] += f", {precise_range(exit_.bounds)}"
    if outage := drill.worst_outage:
        cells["outage"] += f" ({outage.owner.name})"
    return cells


def result_cells(drill: DrillSummary) -> dict[str, str]:
    """Return the measurements in `wide_table_cells`, followed by any further timing of a feature."""
    row = wide_table_cells(drill)
    cells = {column: row[column] for column in ("failover", "outage", "lost", "exits")}
    for key, timing in drill.timings.items():
        if key not in {"failover", "outage", "exit"}:
            cells[key] = f"{duration_range(timing.bounds)} ({timing.owner.name})"
    return cells


def _failover_cell(drill: DrillSummary) -> str:
    if failover := drill.timings.get("failover"):
        return "handover" if drill.only_handovers else duration_range(failover.bounds)
    if hidden_failover(drill):
        return "unknown"
    return "not timed" if untimed_change(drill) else "-"


def _exits_cell(drill: DrillSummary) -> str:
    if drill.unclean:
        return f"{len(drill.unclean)} not clean"
    if exit_ := drill.timings.get("exit"):
        return precise_range(exit_.bounds)
    if not drill.exits:
        return "-"
    return "killed" if all(exit_.kind is ExitClass.KILLED for exit_ in drill.exits) else "clean"


def _outage_cell(drill: DrillSummary) -> str:
    if outage := drill.worst_outage:
        return duration_range(outage.bounds)
    pause = drill.timings.get("outage")
    if drill.damaged:
        return "unknown"
    if not drill.has_direct_writes and drill.features.clients:
        is_known = pause and pause.bounds.hi < math.inf and drill.loss.kind is not LossKind.UNKNOWN
        return "no stall" if is_known else "unknown"
    if not drill.acknowledged:
        return "no writes"
    if drill.is_unknown("progress") or not pause:
        return "unknown"
    return duration_range(Interval(0.0, max(pause.bounds.hi, drill.shortest_outage)))
