"""`raftfleet analyze`: recomputes the verdict of a stored run."""

from __future__ import annotations

import json
from typing import TYPE_CHECKING

import click

from .completion import run_names
from .options import RUNS

if TYPE_CHECKING:
    from pathlib import Path


@click.command("analyze")
@click.argument("run", default="latest", shell_complete=run_names)
@click.option(
    "--json", "as_json", is_flag=True, help="Print the result in the format of summary.json."
)
@click.option(
    "--markdown",
    "as_markdown",
    is_flag=True,
    help="Print the result as Markdown, for a pull request or ticket.",
)
@RUNS
def command(run: str, runs: Path, *, as_json: bool, as_markdown: bool) -> int:
    """Recompute the verdict of RUN from its journal, the event log of the run.

    RUN is the path or name of a run directory, or `latest`. The same journal always gives the same
    verdict. If the journal is incomplete because raftfleet was killed, the verdict is inconclusive.
    """
    from raftfleet.checks import judge
    from raftfleet.journal import find_run, read_journal
    from raftfleet.report import show_judgement
    from raftfleet.report.summary_json import judgement_json

    folder = find_run(run, runs)
    journal = read_journal(folder)
    judgement = judge(journal)
    if as_json:
        click.echo(json.dumps(judgement_json(judgement), indent=2))
    elif as_markdown:
        from raftfleet.report.markdown import markdown
        from raftfleet.report.verdict_summary import summarize_verdict

        click.echo(markdown(summarize_verdict(judgement, journal)), nl=False)
    else:
        show_judgement(judgement, journal, folder)
    return judgement.exit_code
