"""`raftfleet drill --list`: describes the built-in drills, and whether they apply to a cluster."""

from __future__ import annotations

from typing import TYPE_CHECKING

import click

from raftfleet.commands.applicability import assess
from raftfleet.errors import ExitCode
from raftfleet.project.shipped_drills import SEQUENCES, UPGRADE, drills, playbook_of
from raftfleet.report import Terminal
from raftfleet.report.text import one_line, wrapped
from raftfleet.session import Session, Step

from .json_option import print_json

if TYPE_CHECKING:
    from raftfleet.session import RunOptions

    from .options import SharedOptions

__all__ = ["list_drills"]


def list_drills(shared: SharedOptions) -> int:
    """Print the built-in drills: their descriptions or, if a cluster is named, their applicability."""
    if shared.inventories or shared.cluster:
        _list_applicability(shared.for_session("list", keep=False, read_only=True))
        return ExitCode.PASSED
    known = drills() | SEQUENCES
    print_json({"drills": known})
    width = max(map(len, known))
    for name, line in known.items():
        click.echo(f"{name:<{width}}  {line}")
    return ExitCode.PASSED


def _list_applicability(options: RunOptions) -> None:
    """Print whether each built-in drill applies to the selected cluster, and if not, why."""
    names = [name for name in drills() if name != UPGRADE]
    with Session(options) as session:
        prepared = session.prepare([Step(playbook_of(name)) for name in names])
        for error in session.control().look_at_reachable().values():
            raise error
        assessed = dict(zip(names, assess(session, prepared), strict=True))
        statuses = {
            name: f"not applicable: {found.reason}"
            if found.reason
            else f"applies, about {found.seconds:.0f} s"
            for name, found in assessed.items()
        }
    statuses[UPGRADE] = "depends on the new version; see `raftfleet drill upgrade --plan`"
    print_json({"drills": statuses})
    terminal, width = Terminal(), max(map(len, statuses))
    for name, status in statuses.items():
        lines = wrapped(one_line(status), max(terminal.width - width - 2, 20), most=6)
        for number, line in enumerate(lines):
            style = "dim" if name in assessed and assessed[name].reason else ""
            terminal.line(f"{'' if number else name:<{width}}  {line}", style)
