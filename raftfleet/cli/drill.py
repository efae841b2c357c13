"""`raftfleet drill`: runs drills by name, or shows their plan."""

from collections.abc import Mapping
from functools import partial
from pathlib import Path

import click
from msgspec.structs import replace

from raftfleet.domain.drill_names import drill_id
from raftfleet.errors import UsageError
lazy from raftfleet.commands.series import Request, series_options
lazy from raftfleet.domain.limits import PercentileLimit
lazy from raftfleet.drills.preflight.disk_space import check_free_space
lazy from raftfleet.drills.time_limits import TimeLimit
lazy from raftfleet.project.shipped_drills import steps_of
lazy from raftfleet.session import ExportOptions

from .allow_option import allow_option, consent_options
from .audit_options import ignore_finding_option, no_audit_option
from .completion import drill_names
from .failure_options import FAIL_FAST, fail_fast_option, regression_option
from .json_option import json_option
from .messaging_options import DrillCommand, messaging_options
from .options import SharedOptions, export_options, limit_options, shared_options
from .output import OutputOptions, output_options
lazy from .drill_list import list_drills
lazy from .repeat_and_show import repeat_and_show
lazy from .run_and_show import run_and_show
lazy from .show_plan import show_plan


@click.command("drill", cls=DrillCommand)
@click.argument("names", nargs=-1, metavar="DRILL...", shell_complete=drill_names)
@shared_options
@allow_option
@messaging_options
@regression_option
@fail_fast_option
@ignore_finding_option
@no_audit_option
@click.option(
    "--list",
    "listing",
    is_flag=True,
    help="List the built-in drills and exit. With -i or --cluster, show which apply to the cluster.",
)
@click.option(
    "--rounds", type=click.IntRange(min=1), help="Number of rounds, for drills that have rounds."
)
@click.option(
    "--clean",
    is_flag=True,
    help="First kill all nodes, DELETE THEIR DATA and start them one by one. With "
    "`build-check`, also deploy the inventory's binary and configuration. Nodes that were started "
    "by hand restart on the binary that is on their host.",
)
@click.option(
    "--repeat",
    type=click.IntRange(min=1),
    metavar="TIMES",
    help="Repeat the drills as this many separate runs (a series), with one overall verdict.",
)
@click.option(
    "--continue",
    "resume",
    is_flag=True,
    help="Resume the latest --repeat series of these drills and perform its remaining runs.",
)
@click.option(
    "--plan",
    "--dry-run",
    is_flag=True,
    help="Show what the drills would do, without changing anything. Add -v for every step.",
)
@click.option(
    "--live",
    is_flag=True,
    help="With --plan, first check that the cluster is healthy now, and run the health probes.",
)
@json_option
@output_options
@export_options
@partial(limit_options, series=True)
def command(
    shared: SharedOptions,
    names: tuple[str, ...],
    rounds: int | None,
    repeat: int | None,
    output: OutputOptions,
    *,
    allow: tuple[str, ...],
    listing: bool,
    resume: bool,
    clean: bool,
    plan: bool,
    live: bool,
    exports: ExportOptions,
    limits: Mapping[str, TimeLimit],
    percentiles: tuple[PercentileLimit, ...],
) -> int:
    """Run drills in sequence against a running cluster.

    DRILL is the name of a built-in drill (see --list), the path of your own playbook, `full` for
    six drills of graceful restarts, or `build-check` to check a RobustMQ build for regressions.

    Most drills take their target from `-e victim=`, which is `leader`, `follower` or a node's name.

    On a cluster that raftfleet did not deploy, a drill that breaks the quorum, discards data or
    resets a host needs --allow, or a confirmation at the terminal. --plan shows the risks.

    Ctrl-C undoes the faults before raftfleet exits. If raftfleet is killed, each host undoes them
    by itself. To undo them immediately, run `raftfleet heal`.
    """
    if listing:
        return list_drills(shared)
    if not names:
        raise click.UsageError("Missing argument 'DRILL...'.", click.get_current_context())
    if live and not plan:
        raise UsageError("`--live` is an option of `--plan`", hint="write `--plan --live`")
    if percentiles and not (repeat or resume):
        raise UsageError(
            f"{percentiles[0].source}: a limit on a percentile requires repeated runs",
            hint="set the number of runs, for example `--repeat 50`",
        )
    if (repeat or resume) and FAIL_FAST in shared.extra_vars:
        raise UsageError(
            "`--fail-fast` cannot be used in a series, because its statistics need complete runs",
            hint="leave out `--fail-fast`, or `--repeat` and `--continue`",
        )
    if clean and shared.limit:
        raise UsageError(
            "--clean restarts the whole cluster with empty data, so --limit cannot be used with it",
            hint="leave out either --clean or --limit",
        )
    name = "+".join(Path(drill_id(name)).stem for name in names)
    common = {"limits": limits, "refuses_unused": True, **consent_options(allow)}
    if plan:
        options = shared.for_session(name, keep=False, read_only=True, **common)
    else:
        options = shared.for_session(name, junit=output.junit, exports=exports, **common)
    options.percentiles = percentiles
    steps = steps_of(names, rounds, clean=clean, given=options.extra_vars)
    if plan:
        return show_plan(options, steps, rehearse=live)
    check_free_space(options.runs)  # a full disk has no room even for the run directory
    if repeat or resume:
        words = {
            "--rounds": str(rounds or ""),
            "--clean": "yes" if clean else "",
            **series_options(options),
        }
        request = Request(drills=name, times=repeat or 0, words=words, limits=percentiles)
        return repeat_and_show(options, steps, output, request, resume=resume)
    return run_and_show(options, steps, replace(output, timed_events=True))
