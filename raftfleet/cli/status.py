"""`raftfleet status`: shows the role, term and leader that each node reports."""

from __future__ import annotations

from typing import TYPE_CHECKING

import click

from .json_option import json_option, print_json, wants_json
from .options import shared_options

if TYPE_CHECKING:
    from .options import SharedOptions


@click.command("status")
@click.option(
    "--groups",
    metavar="PATTERN",
    default="",
    help="Show the queues, partitions or other dynamic Raft groups that match this glob pattern.",
)
@json_option
@shared_options
def command(shared: SharedOptions, groups: str) -> int:
    """Show the role, term and leader that each node reports for each Raft group.

    Each node is queried for its local state. Requests are never forwarded to the leader.

    The exit code is 0 if all nodes are up and agree, 2 if not, and 4 if a host is unreachable.
    """
    from raftfleet.commands.status import look_at_cluster
    from raftfleet.judge.report import show_cluster_state
    from raftfleet.judge.report.status_json import status_json
    from raftfleet.session import Session

    with Session(shared.for_session("status", keep=False, read_only=True)) as session:
        status = look_at_cluster(session)
        if wants_json():
            nodes = status_json(session.recorder.cluster_state, groups)
            texts = {"errors": [*map(str, status.errors)], "notes": status.notes}
            print_json({**nodes, **texts, "exit_code": status.exit_code})
        elif status.cluster_state is not None:
            show_cluster_state(status.cluster_state, groups=groups)
        for error in status.errors:
            click.echo(f"error: {error}", err=True)
        for note in status.notes:
            click.echo(note)
        return status.exit_code
