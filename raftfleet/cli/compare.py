"""`raftfleet compare`: shows regressions and improvements between two runs."""

from __future__ import annotations

from typing import TYPE_CHECKING

import click

from .completion import run_names
from .options import RUNS

if TYPE_CHECKING:
    from pathlib import Path

    from raftfleet.checks import Judgement
    from raftfleet.journal.events import ClusterDescribed


@click.command("compare")
@click.argument("old", shell_complete=run_names)
@click.argument("new", default="latest", shell_complete=run_names)
@RUNS
def command(old: str, new: str, runs: Path) -> int:
    """Show what got worse or better from OLD to NEW, for the drills that both contain.

    OLD and NEW are runs, or series of runs from `drill --repeat`. Both are evaluated with the
    current checks. A difference in duration is reported only if neither measurement error nor
    chance explains it, which requires at least three samples on each side. Runs of different
    products cannot be compared, and neither can a simulated cluster and a real cluster.

    The exit code is 3 if anything got worse, and 6 if nothing did but NEW is inconclusive.
    """
    from raftfleet.checks import Verdict
    from raftfleet.errors import ExitCode, UsageError
    from raftfleet.journal import find_run
    from raftfleet.report.comparison import differences, not_compared, why_incomparable

    (before, old_cluster), (after, new_cluster) = (_read(find_run(run, runs)) for run in (old, new))
    if reason := why_incomparable(old_cluster, new_cluster):
        raise UsageError(reason, hint="choose two runs of the same product: `raftfleet runs`")
    drills = [{drill.drill for drill in run.drills} for run in (before, after)]
    if not drills[0] & drills[1]:
        named = [", ".join(sorted(names)) or "none" for names in drills]
        raise UsageError(
            f"the runs have no drill in common: {old} ran {named[0]}, and {new} ran {named[1]}",
            hint="choose two runs of the same drill: `raftfleet runs` lists them",
        )
    if old_cluster and new_cluster:
        _show_changes(old_cluster, new_cluster)
    changes = list(differences(before, after))
    for title, worse in (("worse", True), ("better", False), ("may be chance", None)):
        _show(title, [f"{row.drill}: {row.text}" for row in changes if row.worse is worse])
    left_out = list(not_compared(before, after))
    _show("not compared", left_out)
    if any(change.worse for change in changes):
        return ExitCode.DRILL_FAILED
    inconclusive = drills[0] & {
        drill.drill for drill in after.drills if drill.verdict is Verdict.INCONCLUSIVE
    }
    if inconclusive:
        names = ", ".join(sorted(inconclusive))
        click.echo(f"cannot tell whether anything got worse: {names} is inconclusive in {new}")
        return ExitCode.INCONCLUSIVE
    click.echo("nothing got worse in what was compared" if left_out else "nothing got worse")
    return ExitCode.PASSED


def _show_changes(old: ClusterDescribed, new: ClusterDescribed) -> None:
    """Print how two runs' clusters differ in product, node count and election timing."""
    if old.product != new.product:
        click.echo(f"from {old.product} to {new.product}")
    if len(old.nodes) != len(new.nodes):
        click.echo(f"from {len(old.nodes)} to {len(new.nodes)} nodes")
    if old.timing != new.timing:
        click.echo("the clusters have different election timing settings")


def _show(title: str, rows: list[str]) -> None:
    if rows:
        click.echo(title)
    for row in rows:
        click.echo(f"  {row}")


def _read(folder: Path) -> tuple[Judgement, ClusterDescribed | None]:
    """Return the check results of a stored run or series of runs, and the tested cluster's details.

    The details are None if the journal does not record them.
    """
    from raftfleet.checks import judge
    from raftfleet.journal import is_series, read_journal
    from raftfleet.journal.events import ClusterDescribed
    from raftfleet.session.series import read_series

    if not is_series(folder):
        journal = read_journal(folder)
        return judge(journal), next(reversed(journal.of(ClusterDescribed)), None)
    series = read_series(folder)
    clusters = [run.cluster for run in series.runs if run.cluster]
    return series.judgement(), clusters[-1] if clusters else None
