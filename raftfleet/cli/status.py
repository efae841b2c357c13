"""`raftfleet status`: every node's own view of every group."""

from __future__ import annotations

from typing import TYPE_CHECKING

import click

from .options import shared_options

if TYPE_CHECKING:
    from .options import SharedOptions


@click.command("status")
@shared_options
def command(shared: SharedOptions) -> int:
    """Ask every node for its own view of every group, never a forwarded one.

    Ends with 0 when every node is up and all agree, 2 when not, 4 when a host is unreachable.
    """
    from raftfleet.report import show_picture
    from raftfleet.session import Session
    from raftfleet.session.status import look_at_cluster

    with Session(shared.for_session("status", keep=False, read_only=True)) as session:
        status = look_at_cluster(session)
        if status.cluster_state is not None:
            show_picture(status.cluster_state)
        for error in status.errors:
            click.echo(f"error: {error}", err=True)
        for note in status.notes:
            click.echo(note)
        return status.exit_code
