"""`raftfleet audit`: finds what would not survive an ordinary incident, and changes nothing."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING

import click

from raftfleet.errors import ExitCode

from .options import shared_options

if TYPE_CHECKING:
    from .options import SharedOptions

_FILE = click.Path(path_type=Path, dir_okay=False)


@click.command("audit")
@shared_options
@click.option("--json", "json_file", type=_FILE, help="Write the findings and facts as JSON.")
def command(shared: SharedOptions, json_file: Path | None) -> int:
    """Find the weaknesses of running clusters, without injecting a fault."""
    from raftfleet.report import Terminal
    from raftfleet.report.audit import audit_json, show_audit
    from raftfleet.session.audit import audit_clusters

    audits = audit_clusters(shared.for_session("audit"))
    for audit in audits:
        show_audit(Terminal(), audit, verbose=bool(shared.verbose))
    if json_file:
        json_file.write_text(audit_json(audits), encoding="utf-8")
    return 3 if any(audit.fails for audit in audits) else ExitCode.PASSED
