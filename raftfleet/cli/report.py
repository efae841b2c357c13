"""`raftfleet report`: displays a stored run."""

from __future__ import annotations

from typing import TYPE_CHECKING

import click

from .completion import run_names
from .options import RUNS, VERBOSE
from .output import output_options

if TYPE_CHECKING:
    from pathlib import Path

    from .output import OutputOptions


@click.command("report")
@click.argument("run", default="latest", shell_complete=run_names)
@VERBOSE
@RUNS
@output_options
def command(run: str, runs: Path, verbose: int, output: OutputOptions) -> int:
    """Show a stored run, series or validation again, and regenerate its report.html.

    RUN is the path or name of a run directory, or `latest`. By default the output is the same as
    during the run. Use -v for more detail, --junit for a CI server, or --output jsonl for events,
    where the last line contains the run's exit code. This command itself exits with 0, whatever the
    verdict.
    """
    from raftfleet.checks import judge
    from raftfleet.errors import ExitCode
    from raftfleet.journal import find_run, is_series, read_journal
    from raftfleet.journal.events import RunEnded
    from raftfleet.journal.run_folder import is_validation
    from raftfleet.report import show_end
    from raftfleet.session.exports import write_index, write_junit, write_report

    folder = find_run(run, runs)
    if is_validation(folder):
        _report_validation(folder.resolve() if folder.is_symlink() else folder, output)
        return ExitCode.PASSED
    if is_series(folder):
        from raftfleet.session.exports import write_series_page
        from raftfleet.session.series import read_series

        from .repeat_and_show import show_result

        series = read_series(folder)
        write_series_page(series, folder)
        show_result(series, folder, output)
        if output.lines is not None:
            output.lines.finish(series.judgement().exit_code)
        return ExitCode.PASSED
    journal = read_journal(folder)
    judgement = judge(journal)
    if judgement.drills:
        write_report(judgement, journal, folder if folder.is_dir() else folder.parent)
        if folder.resolve().parent == runs.resolve():
            write_index(runs)
    if output.junit is not None:
        write_junit(journal, output.junit)
    if output.lines is not None:
        for event in journal.events:
            output.lines(event)
        ended = journal.of(RunEnded)
        output.lines.finish(ended[-1].exit_code if ended else ExitCode.INCONCLUSIVE)
    else:
        with output.console(verbose) as console:
            for event in journal.events:
                console(event)
        show_end(judgement, journal, folder, output.terminal(), verbose=verbose)
    return ExitCode.PASSED


def _report_validation(folder: Path, output: OutputOptions) -> None:
    from raftfleet.validate.record import read_validation
    from raftfleet.validate.result import Attempts, result_of

    from .validate import show_validation

    result = result_of(folder.resolve().name, read_validation(folder), Attempts(folder))
    show_validation(result, folder, output, {})
    if output.lines is not None:
        output.lines.finish(result.exit_code)
