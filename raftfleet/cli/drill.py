"""`raftfleet drill`: drills by name."""

from __future__ import annotations

from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING

import click

from raftfleet.errors import ExitCode, JournalError, TaskError, UsageError, worst

from .completion import drill_names
from .options import export_options, limit_options, shared_options
from .output import output_options

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Mapping, Sequence

    from raftfleet.checks.series import PercentileLimit
    from raftfleet.cluster import RaftView
    from raftfleet.drills.time_limits import TimeLimit
    from raftfleet.playbook import Playbook
    from raftfleet.session import ExportOptions, RunOptions, Session
    from raftfleet.session.shipped_drills import Step

    from .options import SharedOptions
    from .output import OutputOptions


def _list_drills(context: click.Context, _: click.Parameter, wanted: bool) -> None:  # noqa: FBT001
    """Print every drill and end; neither a name nor an inventory is needed."""
    if not wanted or context.resilient_parsing:
        return
    from raftfleet.session.shipped_drills import FULL, drills

    known = {**drills(), FULL: "Run drills A, B, D, E, C and F in that sequence, as a single run."}
    width = max(map(len, known))
    for name, line in known.items():
        click.echo(f"{name:<{width}}  {line}")
    context.exit(0)


@click.command("drill")
@click.argument("names", nargs=-1, required=True, metavar="DRILL...", shell_complete=drill_names)
@shared_options
@click.option(
    "--list",
    is_flag=True,
    is_eager=True,
    expose_value=False,
    callback=_list_drills,
    help="List drills.",
)
@click.option(
    "--rounds", type=click.IntRange(min=1), help="How many rounds, where a drill has any."
)
@click.option(
    "--clean",
    is_flag=True,
    help="First stop all nodes, EMPTY THEIR DATA DIRECTORIES and start them one by one.",
)
@click.option(
    "--repeat",
    type=click.IntRange(min=1),
    metavar="TIMES",
    help="Do it all so many times, each as a run of its own, with one verdict for all.",
)
@click.option(
    "--continue",
    "go_on",
    is_flag=True,
    help="Make the runs that the latest --repeat of these drills lacks.",
)
@click.option("--plan", is_flag=True, help="Only show what would be done; -v: each step.")
@click.option("--rehearse", is_flag=True, help="The same, after a look at every host and node.")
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
    go_on: bool,
    clean: bool,
    plan: bool,
    rehearse: bool,
    exports: ExportOptions,
    limits: Mapping[str, TimeLimit],
    percentiles: tuple[PercentileLimit, ...],
) -> int:
    """Run drills in order against a running cluster; `--list` names them.

    A DRILL is that of a playbook which ships with raftfleet, the path of one of your own, or `full`:
    A B D E C F. When a run is killed, hosts start what it had stopped 15 s later; `raftfleet heal`
    does so at once.
    """
    from raftfleet.session.disk_space import check_free_space
    from raftfleet.session.shipped_drills import steps_of

    from .run_and_show import run_and_show

    if percentiles and not (repeat or go_on):
        raise UsageError(
            f"{percentiles[0].source}: a percentile is of many runs",
            hint="say how many: --repeat 50",
        )
    if clean and shared.limit:
        raise UsageError(
            "--clean restarts the whole cluster with empty data, so --limit cannot be used with it"
        )
    name = "+".join(Path(name).stem for name in names)
    if plan or rehearse:
        options = shared.for_session(name, keep=False, read_only=True, limits=limits)
    else:
        options = shared.for_session(name, junit=output.junit, exports=exports, limits=limits)
    steps = steps_of(names, rounds, clean=clean, given=options.extra_vars)
    if plan or rehearse:
        return _show_plan(options, steps, rehearse=rehearse)
    check_free_space(options.runs)  # a full disk has no room even for the run directory
    if repeat or go_on:
        from raftfleet.session.series import Request

        from .repeat_and_show import repeat_and_show

        words = {"--rounds": str(rounds or ""), "--clean": "yes" if clean else "", **said(options)}
        request = Request(drills=name, times=repeat or 0, words=words, limits=percentiles)
        return repeat_and_show(options, steps, output, request, go_on=go_on)
    return run_and_show(options, steps, output)


def said(options: RunOptions) -> dict[str, str]:
    """Return the options that all runs of a series have in common, as far as they may be kept."""
    from raftfleet.session.session import without_secrets

    variables = [f"{name}={value}" for name, value in sorted(options.extra_vars.items())]
    return {
        "-i": " ".join(map(str, options.inventories)),
        "-e": " ".join(without_secrets(variables)),
        "--limit": options.limit or "",
        **{
            f"--{name.replace('_', '-')}": f"{one.seconds:g}s"
            for name, one in options.limits.items()
        },
    }


# --- `--plan` and `--rehearse` -----------------------------------------------------------------


def _show_plan(options: RunOptions, steps: Sequence[Step], *, rehearse: bool) -> int:
    from raftfleet.session import Session
    from raftfleet.session.dry_run import ask_timing, dry_run, look_first
    from raftfleet.session.privileges import by_reason

    from .plan_screen import every_step, in_short

    said: list[str] = []

    def say(text: str) -> None:
        said.append(text)
        click.echo(text)

    with Session(options) as session:
        playbooks = [playbook for _, playbook in session.prepare(steps)]
        view, codes, seen = None, [ExitCode.PASSED], None
        if rehearse:
            view, codes = look_first(session, say)
        try:
            seen = session.check_failover(playbooks)
        except TaskError as error:
            say(f"in the way: {error}")
            codes.append(ExitCode.TASK_FAILED)
        if not rehearse:
            if seen and all(session.control().view.leaders.values()):
                view = session.control().view
            say(_begins_with(session, view))
            if unsaid := ask_timing(session):
                say(f"warning: {unsaid}")
        codes += _not_allowed(session, playbooks, say)
        for refusal in session.refusals() if rehearse or session.fleet.foreign else ():
            say(f"in the way: {refusal}")
            codes.append(refusal.exit_code)
        lacks = session.faults_lacking(playbooks)
        for why in [*by_reason(lacks), *session.check_watchdogs(playbooks)]:
            say(f"warning: {why}")
        codes += _disk_full(options.runs, say)
        plans = list(dry_run(session, steps, view, lacks, seen, supervised=True))
        nodes = len(session.fleet.nodes)
        for line in every_step(plans, nodes) if options.verbose else in_short(plans, said):
            click.echo(line)
        return worst([*codes, *(plan.exit_code for plan in plans)])


def _not_allowed(
    session: Session, playbooks: Sequence[Playbook], say: Callable[[str], None]
) -> Iterator[ExitCode]:
    """Say which rights are missing on the hosts; yield an exit code for each."""
    missing = session.rights_lacking(playbooks)
    for one in missing:
        reading = one.use == "read"
        say(f"{'warning' if reading else 'in the way'}: {one}")
        yield ExitCode.PASSED if reading else ExitCode.TASK_FAILED
    for hint in dict.fromkeys(one.hint for one in missing):
        say(f"hint: {hint}")


def _disk_full(runs: Path, say: Callable[[str], None]) -> Iterator[ExitCode]:
    """Report a lack of space for run directories, and yield its exit code."""
    from raftfleet.session.disk_space import check_free_space

    try:
        check_free_space(runs)
    except JournalError as error:
        say(f"in the way: {error}")
        yield error.exit_code


def _begins_with(session: Session, view: RaftView | None) -> str:
    """Say which cluster a plan begins with: the one that was seen, or else a healthy one."""
    if view is None:
        system, first = session.fleet.system, session.fleet.nodes[0].name
        leads = (
            ""
            if "leaders" in system.inapplicable
            else f", and {first} leads {', '.join(system.groups)}"
        )
        return f"assumed: every node is up{leads} (--rehearse looks)"
    led = ", ".join(f"{leader} leads {group}" for group, leader in view.leaders.items())
    return f"seen: {led}" + (f"; down: {', '.join(view.down)}" if view.down else "")
