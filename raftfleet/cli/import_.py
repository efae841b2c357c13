"""`raftfleet import`: make a run folder from a recording."""

from __future__ import annotations

from pathlib import Path

import click

from .options import RUNS


@click.command("import")
@click.argument("recording", type=click.Path(path_type=Path))
@RUNS
def command(recording: Path, runs: Path) -> int:
    """Turn the recording DIR of a real cluster into a run folder, to be judged like any run.

    Only what was done and seen is taken over, never what the recorder concluded. `raftfleet
    analyze` judges the folder.
    """
    from raftfleet.clock import SystemClock
    from raftfleet.journal import Recorder, make_run_folder, set_latest
    from raftfleet.systems import read_recording

    source = read_recording(recording)
    clock = SystemClock()
    folder = make_run_folder(runs, source.id, clock)
    set_latest(folder)
    with Recorder(folder, clock) as recorder:
        source.write_journal(recorder)
    click.echo(folder)
    return 0
