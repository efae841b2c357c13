"""`raftfleet status`: shows the role, term and leader that each node reports."""

import click

lazy from raftfleet.commands.status import look_at_cluster
lazy from raftfleet.domain.diagnosis import as_error
lazy from raftfleet.judge.report import show_cluster_state
lazy from raftfleet.judge.report.status_json import status_json
lazy from raftfleet.session import Session
lazy from raftfleet.util.redaction import escape_controls
lazy from raftfleet.util.suggestions import runnable

from .caller import Caller
from .json_option import json_option, print_json, wants_json
from .options import SharedOptions, shared_options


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

    The exit code is 0 if all nodes are up and agree, and report neither an alarm nor that failover is
    disabled. Otherwise it is 2, or 4 if a host is unreachable.
    """
    with Session(shared.for_session("status", keep=False, read_only=True)) as session:
        status = look_at_cluster(session)
        argv = Caller.current().argv
        errors = [runnable(str(as_error([diagnosis])), argv) for diagnosis in status.diagnoses]
        notes = [runnable(note, argv) for note in status.notes]
        if wants_json():
            nodes = status_json(session.recorder.cluster_state, groups, status.diagnoses)
            print_json({**nodes, "errors": errors, "notes": notes, "exit_code": status.exit_code})
        elif status.cluster_state is not None:
            show_cluster_state(status.cluster_state, groups=groups, unread=status.unread)
        for error in errors:
            click.echo(escape_controls(f"error: {error}"), err=True)
        for note in notes:
            click.echo(note)
        return status.exit_code
