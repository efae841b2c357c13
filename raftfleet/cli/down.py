"""`raftfleet down`: stops every node gracefully."""

from __future__ import annotations

from typing import TYPE_CHECKING

import click

from .options import export_options, shared_options
from .output import output_options

if TYPE_CHECKING:
    from raftfleet.session import ExportOptions

    from .options import SharedOptions
    from .output import OutputOptions


@click.command("down")
@shared_options
@output_options
@export_options
def command(shared: SharedOptions, output: OutputOptions, exports: ExportOptions) -> int:
    """Stop every node gracefully, one at a time and leaders last. Data and binaries are kept."""
    from raftfleet.session import Step
    from raftfleet.shipped import shipped

    from .run_and_show import run_and_show

    options = shared.for_session("down", junit=output.junit, exports=exports)
    return run_and_show(options, [Step(shipped("playbooks", "stop.yml"))], output)
