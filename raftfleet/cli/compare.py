"""`raftfleet compare`: what got worse from one run to another."""

from __future__ import annotations

from typing import TYPE_CHECKING

import click

from .completion import run_names
from .options import RUNS

if TYPE_CHECKING:
    from pathlib import Path

    from raftfleet.checks import Judgement


@click.command("compare")
@click.argument("old", shell_complete=run_names)
@click.argument("new", default="latest", shell_complete=run_names)
@RUNS
def command(old: str, new: str, runs: Path) -> int:
    """Say what got worse or better from run or series OLD to NEW, in the drills that both have.

    Both are judged by today's rules. Durations count as different where neither what can be measured
    nor chance explains it: that takes three or more of each. The exit code is 3 when anything got worse.
    """
    from raftfleet.errors import ExitCode, UsageError
    from raftfleet.journal import find_run
    from raftfleet.report.comparison import differences

    read = [_read(find_run(one, runs)) for one in (old, new)]
    judged, (before, after) = [judgement for judgement, _ in read], [product for _, product in read]
    drills = [{drill.drill for drill in one.drills} for one in judged]
    if not drills[0] & drills[1]:
        named = [", ".join(sorted(one)) or "none" for one in drills]
        raise UsageError(f"no drill is in both runs: {named[0]} in {old}, {named[1]} in {new}")
    if before != after:
        click.echo(f"from {before or 'an unknown version'} to {after or 'an unknown version'}")
    found = list(differences(*judged))
    for title, worse in (("worse", True), ("better", False), ("may be chance", None)):
        rows = [one for one in found if one.worse is worse]
        if rows:
            click.echo(title)
        for one in rows:
            click.echo(f"  {one.drill}: {one.text}")
    if not any(one.worse for one in found):
        click.echo("nothing got worse")
        return ExitCode.PASSED
    return ExitCode.DRILL_FAILED


def _read(folder: Path) -> tuple[Judgement, str]:
    """Judge a run or a series; return also the system with its version, as it was at last."""
    from raftfleet.checks import judge
    from raftfleet.journal import is_series, read_journal
    from raftfleet.report.verdict_summary import cluster_in_words
    from raftfleet.session.series import read_series

    if not is_series(folder):
        journal = read_journal(folder)
        return judge(journal), cluster_in_words(journal)
    series = read_series(folder)
    clusters = [run.cluster for run in series.runs if run.cluster]
    return series.judgement(), clusters[-1].product if clusters else ""
