"""`raftfleet runs`: the runs that are kept, and removing old ones."""

from __future__ import annotations

import shutil
import time
from typing import TYPE_CHECKING, Final

import click

from raftfleet.clock import seconds_in
from raftfleet.errors import UsageError

from .options import RUNS

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence
    from pathlib import Path

_UNDER_WAY: Final = 3600.0
"""Seconds without a new line after which a journal without an end is taken for a dead run's."""


@click.group("runs", invoke_without_command=True)
@click.option("--all", "everything", is_flag=True, help="Also runs without any drill.")
@RUNS
@click.pass_context
def command(context: click.Context, runs: Path, *, everything: bool) -> None:
    """List the drills that are kept, the latest last: verdict and longest failover."""
    context.obj = runs
    if context.invoked_subcommand:
        return
    from raftfleet.report.run_list import run_rows, run_table

    rows = run_rows(runs)
    shown = [row for row in rows if row.verdict or everything]
    if shown:
        click.echo("\n".join(run_table(shown)))
    if others := len(rows) - len(shown):
        click.echo(f"{others} runs without a drill: --all shows them")
    elif not rows:
        click.echo(f"no runs in {runs}")


def _age(_: click.Context, option: click.Parameter, value: str | None) -> float | None:
    age = seconds_in(value)
    if value is not None and age is None:
        raise UsageError(f"{option.opts[0]} {value}: this is no age", hint="such as 12h, 30d, 8w")
    return age


@command.command()
@click.option("--keep", type=click.IntRange(min=0), help="Keep this many, the newest.")
@click.option("--older-than", metavar="AGE", callback=_age, help="Keep younger ones: 12h, 30d, 8w.")
@click.option("--dry-run", is_flag=True, help="Only say what would be removed.")
@click.pass_obj
def prune(runs: Path, keep: int | None, older_than: float | None, *, dry_run: bool) -> None:
    """Remove old run folders.

    The latest drill stays, and so do runs that may still be going on, and those whose keys are still
    in a cluster: `raftfleet heal` needs their journals.
    """
    from raftfleet.journal import list_runs

    if keep is None and older_than is None:
        raise UsageError("which runs may go?", hint="--keep 20, or --older-than 30d, or both")
    folders = list_runs(runs)
    old = folders[: len(folders) - (keep or 0)]
    if older_than is not None:
        old = [one for one in old if _unchanged(_journal(one)) > older_than]
    needed = dict(_needed(runs, old))
    removed = [one for one in old if one.name not in needed]
    for name, why in needed.items():
        click.echo(f"kept {name}: {why}")
    size = sum(file.stat().st_size for one in removed for file in one.rglob("*") if file.is_file())
    for one in removed if not dry_run else ():
        shutil.rmtree(one)
    done = "would remove" if dry_run else "removed"
    click.echo(f"{done} {len(removed)} of {len(folders)} runs, {size / 1e6:.1f} MB")


def _needed(runs: Path, folders: Sequence[Path]) -> Iterator[tuple[str, str]]:
    """Yield the folders that have to stay, and why."""
    from raftfleet.journal import runs_of
    from raftfleet.journal.run_folder import LATEST
    from raftfleet.workload.residual_keys import find_residual_keys

    left = {one.run for one in find_residual_keys(runs)} if folders else set()
    latest = (runs / LATEST).resolve().name
    for folder in folders:
        journal = _journal(folder)
        if not journal.is_file():
            yield folder.name, "it is not a run folder"
        elif folder.name == latest:
            yield folder.name, "it is the latest"
        elif _unchanged(journal) < _UNDER_WAY and not _has_end(journal):
            yield folder.name, "it may still be going on"
        elif left.intersection(run.name for run in runs_of(folder)):
            yield folder.name, "what it wrote is still in its cluster: raftfleet heal removes it"


def _journal(folder: Path) -> Path:
    """Return the journal of a run, or that of the latest run of a series."""
    from raftfleet.journal import runs_of
    from raftfleet.journal.reader import JOURNAL

    return [folder, *runs_of(folder)][-1] / JOURNAL


def _unchanged(journal: Path) -> float:
    """Return for how many seconds nothing was written to a journal, 0 when there is none."""
    return time.time() - journal.stat().st_mtime if journal.is_file() else 0.0


def _has_end(journal: Path) -> bool:
    with journal.open("rb") as file:
        file.seek(max(0, journal.stat().st_size - 4096))
        return b'{"event":"run.ended"' in file.read()
