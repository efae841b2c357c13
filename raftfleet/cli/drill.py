"""`raftfleet drill`: runs drills by name, or shows their plan."""

from __future__ import annotations

from contextlib import ExitStack
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING

import click
from msgspec.structs import replace

from raftfleet.domain.drill_names import drill_id, listed_name
from raftfleet.errors import ExitCode, JournalError, TaskError, UsageError, worst

from .audit_options import ignore_finding_option, no_audit_option
from .completion import drill_names
from .failure_options import FAIL_FAST, fail_fast_option, regression_option
from .json_option import json_option, print_json
from .messaging_options import DrillCommand, messaging_options
from .options import export_options, limit_options, shared_options
from .output import output_options

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Mapping, Sequence

    from raftfleet.cluster import RaftView
    from raftfleet.domain.limits import PercentileLimit
    from raftfleet.drills.time_limits import TimeLimit
    from raftfleet.journal.audit import Audit
    from raftfleet.playbook import Playbook
    from raftfleet.project.shipped_drills import Step
    from raftfleet.session import ExportOptions, RunOptions, Session

    from .options import SharedOptions
    from .output import OutputOptions


@click.command("drill", cls=DrillCommand)
@click.argument("names", nargs=-1, metavar="DRILL...", shell_complete=drill_names)
@shared_options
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
    help="First kill all nodes, EMPTY THEIR DATA DIRECTORIES and start them one by one. With "
    "`build-check`, also deploy the inventory's binary and configuration.",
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
@click.option("--rehearse", is_flag=True, hidden=True)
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
    listing: bool,
    resume: bool,
    clean: bool,
    plan: bool,
    live: bool,
    rehearse: bool,
    exports: ExportOptions,
    limits: Mapping[str, TimeLimit],
    percentiles: tuple[PercentileLimit, ...],
) -> int:
    """Run drills in sequence against a running cluster.

    DRILL is the name of a built-in drill (see --list), the path of your own playbook, `full` for
    six drills of graceful restarts, or `build-check` to check a RobustMQ build for regressions.

    Most drills take their target from `-e victim=`, which is `leader`, `follower` or a node's name.

    Ctrl-C undoes the faults before raftfleet exits. If raftfleet is killed, each host undoes them
    after 15 s. To undo them immediately, run `raftfleet heal`.
    """
    from raftfleet.drills.preflight.disk_space import check_free_space
    from raftfleet.project.shipped_drills import steps_of

    from .run_and_show import run_and_show

    if listing:
        from .drill_list import list_drills

        return list_drills(shared)
    if not names:
        raise click.UsageError("Missing argument 'DRILL...'.", click.get_current_context())
    if live and not (plan or rehearse):
        raise UsageError("`--live` is an option of `--plan`", hint="write `--plan --live`")
    plan, live = plan or rehearse, live or rehearse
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
    if plan:
        options = shared.for_session(name, keep=False, read_only=True, limits=limits)
    else:
        options = shared.for_session(name, junit=output.junit, exports=exports, limits=limits)
    options.percentiles = percentiles
    steps = steps_of(names, rounds, clean=clean, given=options.extra_vars)
    if plan:
        return _show_plan(options, steps, rehearse=live)
    check_free_space(options.runs)  # a full disk has no room even for the run directory
    if repeat or resume:
        from raftfleet.commands.series import Request

        from .repeat_and_show import repeat_and_show

        words = {
            "--rounds": str(rounds or ""),
            "--clean": "yes" if clean else "",
            **series_options(options),
        }
        request = Request(drills=name, times=repeat or 0, words=words, limits=percentiles)
        return repeat_and_show(options, steps, output, request, resume=resume)
    return run_and_show(options, steps, replace(output, timed_events=True))


def series_options(options: RunOptions) -> dict[str, str]:
    """Return the values of the options that must not change when repeated runs are resumed.

    The result is keyed by option name, such as `-i`. `--continue` compares it with the stored
    values. Secrets in `-e` values are masked.
    """
    from raftfleet.inventory import load_inventory
    from raftfleet.project.secret_variables import register_secret_variables
    from raftfleet.util.redaction import without_secrets

    if options.extra_vars:  # the products in the inventory declare which variables are secret
        inventory = load_inventory(options.inventories, merge=options.ansible.merge)
        register_secret_variables(options, inventory)
    variables = [f"{name}={value}" for name, value in sorted(options.extra_vars.items())]
    return {
        "-i": " ".join(map(str, options.inventories)),
        **({"--cluster": options.cluster} if options.cluster else {}),
        "-e": " ".join(without_secrets(variables)),
        "--limit": options.limit or "",
        **{f"--{name.replace('_', '-')}": limit.argument for name, limit in options.limits.items()},
    }


# --- `--plan` ----------------------------------------------------------------------------------


def _show_plan(options: RunOptions, steps: Sequence[Step], *, rehearse: bool) -> int:
    from raftfleet.drills.plan.dry_run import dry_run, inspect_cluster, query_settings
    from raftfleet.drills.preflight.privileges import by_reason
    from raftfleet.judge.report import Terminal
    from raftfleet.session import Session

    from .drill_heading import run_title, show_heading
    from .plan_screen import audit_lines, plan_json, step_table, summary_lines

    printed: list[str] = []
    say = printed.append

    show_notes = partial(_show_notes, printed, wrap=not options.verbose)
    with Session(options) as session, ExitStack() as after_error:
        after_error.callback(show_notes)
        prepared = session.prepare(steps)
        steps, playbooks = zip(*prepared, strict=True)
        view, codes, seen = None, [ExitCode.PASSED], None
        if rehearse:
            view, codes = inspect_cluster(session, say)
        try:
            seen = session.check_failover(playbooks)
        except TaskError as error:
            say(f"blocker: {error}")
            codes.append(ExitCode.TASK_FAILED)
        if not rehearse:
            if seen and all(session.control().view.leaders.values()):
                view = session.control().view
            say(_initial_state(session, view))
            for warning in query_settings(session):
                say(f"warning: {warning}")
        codes += session.features.describe(say, rehearse=rehearse)
        codes += _report_privileges(session, playbooks, say)
        for refusal in session.refusals() if rehearse or session.fleet.externally_managed else ():
            say(f"blocker: {refusal}")
            codes.append(refusal.exit_code)
        unavailable = session.unsupported_faults(playbooks)
        for why in [*by_reason(unavailable), *session.check_watchdogs(playbooks)]:
            say(f"warning: {why}")
        codes += _disk_full(options.runs, say)
        audit = _audit(session, steps, say)
        plans = list(dry_run(session, steps, view, unavailable, seen, supervised=True))
        codes += _report_refusals(session, steps, playbooks, say, rehearse=rehearse)
        after_error.pop_all()
        title = f"Plan: {run_title(session.fleet, prepared)}"
        show_heading(Terminal(), title, [step.path for step in steps])
        if options.verbose:
            printed += _finding_lines(audit)
            show_notes()
            click.echo("\n".join(step_table(plans, len(session.fleet.nodes))))
        else:
            click.echo("\n".join([*summary_lines(plans), *audit_lines(audit)]))
            show_notes()
            click.echo(
                "Nothing was changed. Omit --plan to run it, or add -v to see every command."
            )
            printed += _finding_lines(audit)
        code = worst([*codes, *(plan.exit_code for plan in plans)])
        print_json({"drills": [*map(plan_json, plans)], "notes": printed, "exit_code": code})
        return code


def _show_notes(notes: Sequence[str], *, wrap: bool) -> None:
    from .plan_screen import note_lines

    for note in notes:
        click.echo("\n".join(note_lines(note)) if wrap else note)


def _finding_lines(audit: Audit) -> Iterator[str]:
    """Yield a line for each finding of an audit, and one for its unchecked rules."""
    from raftfleet.judge.report.audit import finding_line, unchecked_line
    from raftfleet.util.redaction import one_line

    for finding in audit.findings:
        fix = "" if finding.accepted else f". Fix: {one_line(finding.short_fix)}"
        yield finding_line(finding) + fix
    if unchecked := unchecked_line(audit):
        yield unchecked


def _audit(session: Session, steps: Sequence[Step], say: Callable[[str], None]) -> Audit:
    """Audit the cluster, and warn about the single points of other clusters that a drill affects."""
    from raftfleet.commands.audit import audit, audit_inventory
    from raftfleet.commands.single_points import HOST_AND_ZONE_DRILLS, single_points
    from raftfleet.project.audit_settings import is_audit_enabled

    # A plan for nodes that raftfleet deploys also has to work before their hosts exist.
    is_running = session.fleet.externally_managed or session.recorder.cluster_state.live()
    result = (audit if is_running and is_audit_enabled(session.fleet) else audit_inventory)(session)
    if any(step.path.stem in HOST_AND_ZONE_DRILLS for step in steps):
        for point in single_points(session.options, [result]):
            if point.cluster != result.facts.cluster:
                say(f"warning: {point}")
    return result


def _report_refusals(
    session: Session,
    steps: Sequence[Step],
    playbooks: Sequence[Playbook],
    say: Callable[[str], None],
    *,
    rehearse: bool,
) -> Iterator[ExitCode]:
    """Print why a feature would refuse each drill now, and yield an exit code for each refusal."""
    from raftfleet.commands.applicability import refusal_of

    if not (rehearse or session.fleet.externally_managed):
        return  # a plan for nodes that raftfleet deploys contacts no host
    for step, playbook in zip(steps, playbooks, strict=True):
        if error := refusal_of(session, step, playbook):
            say(f"blocker: {listed_name(step.path.stem)}: {error}")
            yield error.exit_code


def _report_privileges(
    session: Session, playbooks: Sequence[Playbook], say: Callable[[str], None]
) -> Iterator[ExitCode]:
    """Print each privilege that the SSH user is missing, and yield an exit code for each.

    A missing privilege to read logs is only a warning and yields PASSED. Any other missing
    privilege prevents the drill and yields TASK_FAILED.
    """
    missing = session.privileges_missing_for(playbooks)
    for privilege in missing:
        reading = privilege.use == "read"
        say(f"{'warning' if reading else 'blocker'}: {privilege}")
        yield ExitCode.PASSED if reading else ExitCode.TASK_FAILED
    for hint in dict.fromkeys(privilege.hint for privilege in missing):
        say(f"hint: {hint}")


def _disk_full(runs: Path, say: Callable[[str], None]) -> Iterator[ExitCode]:
    """Print an error and yield an exit code if the disk for run directories is nearly full."""
    from raftfleet.drills.preflight.disk_space import check_free_space

    try:
        check_free_space(runs)
    except JournalError as error:
        say(f"blocker: {error}")
        yield error.exit_code


def _initial_state(session: Session, view: RaftView | None) -> str:
    """Return the line of `--plan` output that describes the cluster's state before the drill.

    ``view`` is the observed state. If it is None, every node is assumed to be up.
    """
    if view is None:
        system, first = session.fleet.system, session.fleet.nodes[0].name
        leads = (
            ""
            if "leaders" in system.inapplicable
            else f", and {first} is leader of {', '.join(system.groups)}"
        )
        return f"assumed: every node is up{leads} (--live checks this)"
    led = ", ".join(f"{leader} is leader of {group}" for group, leader in view.leaders.items())
    led += f"; {len(view.dynamic)} dynamic Raft groups" if view.dynamic else ""
    return f"observed: {led}" + (f"; down: {', '.join(view.down)}" if view.down else "")
