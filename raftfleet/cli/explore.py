"""`raftfleet explore`: search for fault sequences that make a cluster fail a check."""

from __future__ import annotations

import dataclasses
import math
import random
import shlex
import sys
from typing import TYPE_CHECKING

import click
from msgspec.structs import replace

from raftfleet.clock import SystemClock
from raftfleet.errors import ExitCode, JournalError, TaskError, UsageError, nearest

from .options import shared_options
from .output import output_options

if TYPE_CHECKING:
    from collections.abc import Callable, Collection
    from pathlib import Path

    from raftfleet.explore.exploration import Exploration
    from raftfleet.explore.shrinking import Found
    from raftfleet.explore.trials import Tried
    from raftfleet.report import Terminal
    from raftfleet.session import RunOptions, RunResult
    from raftfleet.session.series import Request

    from .options import SharedOptions
    from .output import OutputOptions

_LASTS = "also without any fault now: the damage lasts, or the cluster was so before"


def _seconds(_: click.Context, option: click.Parameter, value: str) -> float:
    from raftfleet.drills.time_limits import limit

    return limit(value, f"{option.opts[0]} {value}").seconds


def _kinds(_: click.Context, option: click.Parameter, value: str | None) -> tuple[str, ...]:
    from raftfleet.explore.sequences import KINDS, USUAL_KINDS

    if value == "all":
        return tuple(KINDS)
    return _named(value, KINDS, f"{option.opts[0]}: there are no faults of the kind") or USUAL_KINDS


def _checks(_: click.Context, option: click.Parameter, value: str | None) -> tuple[str, ...]:
    from raftfleet.checks.all_checks import CHECKS

    return _named(value, CHECKS, f"{option.opts[0]}: there is no check")


def _named(text: str | None, known: Collection[str], refusal: str) -> tuple[str, ...]:
    """Parse a comma-separated list of names. Raise `UsageError` for an unknown name."""
    names = tuple(dict.fromkeys(name.strip() for name in text.split(","))) if text else ()
    for name in names:
        if name not in known:
            close = nearest(name, known)
            hint = f"did you mean {close}?" if close else f"there are {', '.join(known)}"
            raise UsageError(f"{refusal} {name!r}", hint=hint)
    return names


@click.command("explore")
@shared_options
@click.option(
    "--for",
    "seconds",
    metavar="DURATION",
    default="10m",
    show_default=True,
    callback=_seconds,
    help="How long to look, such as 30m; the sequence under way is finished.",
)
@click.option(
    "--allow-quorum-loss", "beyond_quorum", is_flag=True, help="Also strike more than a minority."
)
@click.option(
    "--kinds",
    metavar="KINDS",
    callback=_kinds,
    help="Only these faults, with commas between, such as stop,kill,freeze; or all, also those that put data at stake.",
)
@click.option(
    "--forbid",
    "forbids",
    metavar="CHECKS",
    callback=_checks,
    help="Also look for what these checks only warn of, such as cache-agrees.",
)
@click.option("--seed", type=click.IntRange(min=0), help="Try the same again.")
@click.option(
    "--continue",
    "go_on",
    is_flag=True,
    help="Go on with the latest, also after it found something.",
)
@output_options
def command(
    shared: SharedOptions,
    seconds: float,
    output: OutputOptions,
    kinds: tuple[str, ...],
    seed: int | None,
    *,
    forbids: tuple[str, ...],
    beyond_quorum: bool,
    go_on: bool,
) -> int:
    """Try random sequences of faults until one fails, and find the shortest part that still does.

    Each sequence is a drill of its own, judged by the checks of `mix`. What fails is written as a
    playbook for `raftfleet drill`.
    """
    from raftfleet.session.series import Request, continue_series
    from raftfleet.session.session import without_secrets

    from .drill import said

    if shared.limit:
        raise UsageError("a sequence may strike any node, so --limit cannot be used with it")
    options = shared.for_session("explore")
    words = {
        **said(options),
        "--allow-quorum-loss": "yes" if beyond_quorum else "",
        "--kinds": ",".join(kinds),
        "--forbid": ",".join(forbids),
    }
    request = Request(drills="explore", times=0, words=words)
    if not go_on:
        folder = _begin(options, request, seed)
    elif seed is None:
        folder = continue_series(options.runs, request, "leave out --continue")
    else:
        raise UsageError("--continue goes on with the seed it had", hint="leave out --seed")
    given = [("-i", one) for one in shared.inventories] + [("-e", one) for one in shared.extra_vars]
    again = shlex.join(without_secrets([str(word) for pair in given for word in pair]))
    return _explore(options, folder, output, seconds, again)


def _begin(options: RunOptions, request: Request, seed: int | None) -> Path:
    from raftfleet.explore.applicability import possible, settings_in_words
    from raftfleet.explore.trials import Plan, begin_exploration
    from raftfleet.session import Session
    from raftfleet.session.disk_space import check_free_space
    from raftfleet.session.messages import warn
    from raftfleet.session.series import begin_series
    from raftfleet.session.session import without_secrets

    check_free_space(options.runs)
    beyond_quorum = bool(request.words["--allow-quorum-loss"])
    kinds = request.words["--kinds"].split(",")
    with Session(dataclasses.replace(options, keep=False)) as session:
        limits, lacking = possible(session.control(), kinds, beyond_quorum=beyond_quorum)
        settings = settings_in_words(session.control())
    for why in lacking:
        warn(why)
    words = ["raftfleet", *without_secrets(sys.argv[1:])]
    if seed is None:
        seed = random.randrange(10**6)  # noqa: S311 - no secret
        words += ["--seed", str(seed)]
    folder = begin_series(options.runs, request, SystemClock())
    forbids = tuple(filter(None, request.words["--forbid"].split(",")))
    plan = Plan(seed, limits, beyond_quorum, shlex.join(words), settings, forbids)
    begin_exploration(folder, plan)
    return folder


def _explore(
    options: RunOptions, folder: Path, output: OutputOptions, seconds: float, again: str
) -> int:
    """Explore for ``seconds``, print the result and return the exit code.

    ``drill_args`` are the ``-i`` and ``-e`` options to print in the command that reproduces a
    failure.
    """
    from raftfleet.explore.exploration import Exploration
    from raftfleet.explore.trials import OutOfTime, Runs, Trials, read_plan
    from raftfleet.session.ctrl_c import signals_as_ctrl_c
    from raftfleet.session.exports import write_series_junit
    from raftfleet.session.messages import warn
    from raftfleet.session.shipped_drills import Step

    from .run_and_show import run_live, show_notices

    show_notices(options)
    clock, one = SystemClock(), dataclasses.replace(options, runs=folder, keep=True)
    until = clock.monotonic() + seconds
    shown = output if options.verbose else replace(output, quiet=True)

    def run(playbook: Path) -> RunResult:
        return run_live(one, [Step(playbook)], shown)

    def left() -> float:
        return until - clock.monotonic()

    progress = _Progress(None if output.lines or output.quiet else output.terminal(), left)
    runs = Runs(folder, run, read_plan(folder).limits.writes)
    exploration = Exploration(
        Trials(folder, runs, progress.tried, lambda: left() <= 0), progress.found
    )
    code = ExitCode.PASSED
    try:
        with signals_as_ctrl_c():
            exploration.go_on()
    except OutOfTime:
        pass
    except KeyboardInterrupt:
        code = ExitCode.INTERRUPTED
    except (TaskError, JournalError) as error:
        if not exploration.found:
            raise
        warn(
            f"{error.message}\nhint: {error.hint}"
        )  # The failures found so far are still the result.
    finally:
        if output.junit is not None:
            write_series_junit(runs.series, output.junit)
        _show_result(exploration, folder, output, again)
    return code or exploration.exit_code


class _Progress:
    """Prints a line for each completed sequence, and for each step of shrinking a failure."""

    def __init__(self, terminal: Terminal | None, left: Callable[[], float]) -> None:
        self._terminal = terminal
        self._left = left

    def tried(self, number: int, tried: Tried, new_states: int) -> None:
        from raftfleet.explore.sequences import in_words

        if self._terminal is None:
            return
        verdict = ": ".join(filter(None, (tried.verdict, ", ".join(sorted(tried.violated)))))
        parts = [str(number), verdict, in_words(tried.sequence)]
        parts += [f"{new_states} new state{'s' * (new_states > 1)}"] if new_states else []
        parts.append(f"{max(math.ceil(self._left() / 60), 0)} min left")
        self._terminal.line(
            "  ".join(parts), {"pass": "", "fail": "red"}.get(tried.verdict, "yellow")
        )

    def found(self, found: Found) -> None:
        if self._terminal is not None:
            from raftfleet.explore.sequences import in_words

            how = _LASTS if found.lasts else in_words(found.sequence)
            self._terminal.line(f"  {found.check} fails: {how}", "red")


def _show_result(exploration: Exploration, folder: Path, output: OutputOptions, again: str) -> None:
    """Print the failures found so far, each with the command that reproduces it."""
    from raftfleet.explore.sequences import in_words

    found, trials = exploration.found, exploration.trials
    if output.lines is not None:
        shown = [
            {"check": one.check, "file": str(one.file), "failed": one.failed, "runs": one.runs}
            for one in found
        ]
        output.lines.more("exploration.ended", tried=len(trials.tried), found=shown)
        return
    terminal = output.terminal()
    terminal.line()
    told = exploration.told
    untold = len(trials.tried) - told
    more = f", {untold} more told nothing" if untold else ""
    terminal.line(
        f"{len(found) or 'nothing'} found in {told} runs{more}; {len(trials.states)} states seen",
        "bold red" if found else "bold",
    )
    for one in found:
        terminal.line(f"{one.check}: {one.message}", "red")
        terminal.line(f"  {in_words(one.sequence)}: failed in {one.failed} of {one.runs} runs")
        if one.lasts:
            terminal.line(f"  {_LASTS}; repeat it on new data")
        terminal.line(f"  again: raftfleet drill {one.file} {again}")
    terminal.line(f"runs      {folder}")
    terminal.line("go on     the same command with --continue")
