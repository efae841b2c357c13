"""`raftfleet compare`: shows regressions and improvements between two runs."""

from __future__ import annotations

from typing import TYPE_CHECKING

import click

from .completion import run_names
from .options import RUNS

if TYPE_CHECKING:
    from collections.abc import Iterable
    from pathlib import Path


@click.command("compare")
@click.argument("old", shell_complete=run_names)
@click.argument("new", default="latest", shell_complete=run_names)
@RUNS
def command(old: str, new: str, runs: Path) -> int:
    """Show what got worse or better from OLD to NEW, for the drills that both contain.

    OLD and NEW are runs, validations, or series of runs from `drill --repeat`. Both are evaluated
    with the current checks. A timing counts as changed only if neither measurement error nor chance
    explains the difference. Except for drastic changes, that requires several runs on each side.
    Runs of different products cannot be compared, and neither can a simulated and a real cluster.

    The exit code is 3 if anything got worse, and 6 if nothing did but NEW is inconclusive.
    """
    from raftfleet.errors import ExitCode, UsageError
    from raftfleet.journal import find_run
    from raftfleet.report import comparison

    before, after = comparison.by_drill(
        *(comparison.read_executions(find_run(run, runs)) for run in (old, new))
    )
    if reason := comparison.why_incomparable(before, after):
        raise UsageError(reason, hint="choose two runs of the same product: `raftfleet runs`")
    if not before.keys() & after.keys():
        named = [", ".join(sorted(drills)) or "none" for drills in (before, after)]
        raise UsageError(
            f"the runs have no drill in common: {old} ran {named[0]}, and {new} ran {named[1]}",
            hint="choose two runs of the same drill: `raftfleet runs` lists them",
        )
    _show("changed between the runs", comparison.state_changes(before, after))
    changes = list(comparison.differences(before, after))
    for title, worse in (("worse", True), ("better", False), ("too few samples to decide", None)):
        _show(title, [f"{row.drill}: {row.text}" for row in changes if row.worse is worse])
    left_out = list(comparison.not_compared(before, after))
    _show("not compared", left_out)
    if any(change.worse for change in changes):
        return ExitCode.DRILL_FAILED
    if names := ", ".join(comparison.inconclusive(before, after)):
        click.echo(f"cannot tell whether anything got worse: {names} is inconclusive in {new}")
        return ExitCode.INCONCLUSIVE
    if any(change.worse is None for change in changes):
        click.echo("no regression is confirmed. For more samples, use `drill --repeat 10`")
        return ExitCode.PASSED
    if comparison.has_few_samples(before, after):
        click.echo("too few samples to detect a moderate change of a timing")
    click.echo("nothing got worse in what was compared" if left_out else "nothing got worse")
    return ExitCode.PASSED


def _show(title: str, rows: Iterable[str]) -> None:
    if lines := [f"  {row}" for row in rows]:
        click.echo("\n".join([title, *lines]))
