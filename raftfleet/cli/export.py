"""`raftfleet export`: exports the metrics of a finished run."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING

import click

from raftfleet.errors import UsageError

from .completion import run_names
from .options import GRAFANA_URL, PUSH_GATEWAY, RUNS, TEXTFILE_DIR

if TYPE_CHECKING:
    from raftfleet.checks import Judgement
    from raftfleet.journal import Journal


@click.command("export")
@click.argument("run", default="latest", shell_complete=run_names)
@click.option(
    "--openmetrics",
    type=click.Path(path_type=Path, dir_okay=False),
    metavar="FILE",
    help="Only write the run's timestamped per-second samples to FILE, for backfilling with promtool.",
)
@TEXTFILE_DIR
@PUSH_GATEWAY
@GRAFANA_URL
@click.option(
    "--delete",
    is_flag=True,
    help="Delete the cluster's metrics from the Pushgateway instead of exporting.",
)
@RUNS
def command(
    run: str,
    runs: Path,
    openmetrics: Path | None,
    textfile_dir: Path | None,
    push_gateway: str | None,
    grafana_url: str | None,
    *,
    delete: bool,
) -> int:
    """Add RUN to the cumulative metrics of its cluster, and export them.

    RUN is the path or name of a run directory, or `latest`. A run is never counted twice.

    Every run exports its metrics when it ends. Use this command for a run that was killed, for an
    imported recording, or to send metrics to another destination. To backfill Prometheus, convert
    the `--openmetrics` file with `promtool tsdb create-blocks-from openmetrics FILE DATA`.
    """
    from raftfleet.checks import judge
    from raftfleet.journal import find_run, read_journal
    from raftfleet.metrics.run_samples import cluster_of
    from raftfleet.session.exports import Exports
    from raftfleet.session.options import PROJECT, ExportOptions

    if delete and not push_gateway:
        raise UsageError(
            "--delete requires --push-gateway URL, the Pushgateway to delete metrics from"
        )
    journal = read_journal(find_run(run, runs))
    judgement = judge(journal)
    if openmetrics is not None:
        click.echo(_write_openmetrics(judgement, journal, openmetrics))
    elif delete:
        click.echo(f"deleted: {_delete(cluster_of(journal), push_gateway or '')}")
    else:
        options = ExportOptions(
            textfile_dir=textfile_dir, push_gateway=push_gateway, grafana_url=grafana_url
        )
        exports = Exports(options, PROJECT)
        metric_values = exports.count(judgement, journal)
        cluster = cluster_of(journal)
        click.echo(f"counted: {exports.state(cluster).path}")
        for push in (
            *exports.pushes(metric_values, cluster, (judgement, journal)),
            *exports.annotations(judgement, journal),
        ):
            click.echo(push())
    return 0


def _write_openmetrics(judgement: Judgement, journal: Journal, path: Path) -> Path:
    from raftfleet.metrics.backfill import write_openmetrics

    return write_openmetrics(judgement, journal, path)


def _delete(cluster: str, url: str) -> str:
    from raftfleet.metrics.pushgateway import Pushgateway

    return Pushgateway(url).delete(cluster)
