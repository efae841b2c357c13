"""The command line: one module per command, imported only when that command is asked for."""

from __future__ import annotations

import gc
import importlib
import io
import sys
import traceback
from contextlib import redirect_stdout
from typing import TYPE_CHECKING

import click
from click.shell_completion import CompletionItem

from raftfleet import __version__
from raftfleet.errors import ExitCode, RaftfleetError, nearest

from .caller import Caller
from .output import error_event, wants_lines

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from raftfleet.report import JsonLines
    from raftfleet.transport import Transport

__all__ = ["main"]

# name -> (module below raftfleet.cli, one line for --help); the line stands here so that --help
# imports no command.
COMMANDS = {
    "init": ("init", "Find the cluster that runs on hosts already, and write its inventory."),
    "sudoers": ("sudoers", "Print the sudoers lines that drills of an existing cluster need."),
    "demo": ("demo", "Sandbox up, deploy, start, drills, verdict: the whole thing once."),
    "play": ("play", "Run a playbook, as ansible-playbook would."),
    "drill": ("drill", "Run drills by name against a running cluster."),
    "explore": ("explore", "Try random sequences of faults until one breaks the cluster."),
    "up": ("up", "Deploy what changed and start every node that is down."),
    "down": ("down", "Stop every node gracefully."),
    "heal": ("heal", "Undo what a dead run left behind, and say what it was."),
    "status": ("status", "Ask every node for its own view of every group."),
    "check-system": ("check_system", "Try the description of a system on its running cluster."),
    "inventory": ("inventory", "Print hosts, groups and variables, as ansible-inventory would."),
    "ping": ("ping", "Reach every host: how fast, and what is odd about it."),
    "analyze": ("analyze", "Judge the journal of a run again."),
    "report": ("report", "Show a run again: text, lines of JSON, JUnit XML for a CI server."),
    "runs": ("runs", "List the drills that are kept, or remove old ones."),
    "compare": ("compare", "Say what got worse from one run to another."),
    "export": ("export", "Hand out the metrics of a finished run."),
    "import": ("import_", "Make a run folder from a recording of a real cluster."),
    "serve": ("serve", "Watch without end: metrics, probes, drills on a schedule."),
    "sandbox": ("sandbox", "Hosts made of namespaces on this machine."),
    "completion": ("completion", "Print what makes a shell complete commands, drills and hosts."),
}

_WITH_EVENTS = frozenset({"demo", "play", "drill", "explore", "up", "down", "report"})
"""Commands whose `--output jsonl` is the events of a run, from the first line to the recap."""

_EPILOG = """\
When a run is killed (SIGKILL, power), hosts undo what its drill did to their nodes 15 s later, and
`raftfleet heal -i INVENTORY` does so at once. Ctrl-C heals first: what the drill had stopped is
restarted.

\b
Exit codes: 0 passed, 2 a task failed, 3 a drill failed, 4 a host was unreachable,
5 usage or a wrong file, 6 inconclusive, 130 interrupted, 250 a defect in raftfleet.
"""


class CommandTable(click.Group):
    """A group that imports a command's module only to run it or to show its own help."""

    def list_commands(self, ctx: click.Context) -> list[str]:
        """Return the names in the order of the table."""
        del ctx
        return list(COMMANDS)

    def get_command(self, ctx: click.Context, cmd_name: str) -> click.Command | None:
        """Import the command, or return None when there is none of that name."""
        del ctx
        if cmd_name not in COMMANDS:
            return None
        module = importlib.import_module(f"raftfleet.cli.{COMMANDS[cmd_name][0]}")
        command: click.Command = module.command
        return command

    def resolve_command(
        self, ctx: click.Context, args: list[str]
    ) -> tuple[str | None, click.Command | None, list[str]]:
        """Find the command; name the nearest one when the word is unknown."""
        word = args[0] if args else ""
        if word not in COMMANDS and not word.startswith("-"):
            close = nearest(word, COMMANDS)
            more = f" Did you mean {close}?" if close else f" Commands: {', '.join(COMMANDS)}."
            raise click.UsageError(f"No such command {word!r}.{more}", ctx)
        return super().resolve_command(ctx, args)

    def shell_complete(self, ctx: click.Context, incomplete: str) -> list[CompletionItem]:
        """Return the commands that fit, and the options, without importing any command."""
        fitting = [
            CompletionItem(name, help=line)
            for name, (_, line) in COMMANDS.items()
            if name.startswith(incomplete)
        ]
        return fitting or click.Command.shell_complete(self, ctx, incomplete)

    def format_commands(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        """Write the table without importing anything."""
        del ctx
        with formatter.section("Commands"):
            formatter.write_dl([(name, line) for name, (_, line) in COMMANDS.items()])


@click.group(
    cls=CommandTable,
    epilog=_EPILOG,
    context_settings={"help_option_names": ["-h", "--help"], "max_content_width": 100},
)
@click.version_option(__version__, prog_name="raftfleet")
def root() -> None:
    """Drill replicated systems on real hosts: fail over, measure, judge."""


def main(argv: Sequence[str] | None = None) -> None:
    """Run the command line and end the process with its exit code."""
    # What is imported stays: looking for garbage in it takes a fifth of a short run.
    gc.set_threshold(100_000)
    if isinstance(sys.stdout, io.TextIOWrapper):  # what a terminal cannot show is no reason to end
        sys.stdout.reconfigure(errors="backslashreplace")
    code = run(list(sys.argv[1:] if argv is None else argv))
    gc.freeze()  # Python would look for garbage once more, in everything, before it ends
    sys.exit(code)


def run(argv: list[str], transports: Mapping[str, Transport] | None = None) -> int:
    """Run one command and return its exit code; errors are short messages, never a traceback.

    Hosts in ``transports`` are reached by these, all others over connections of their own.

    With `--output jsonl` nothing but lines of JSON gets onto standard output, whoever prints, and
    the last line is written whatever happens.
    """
    if not (_WITH_EVENTS.intersection(argv[:1]) and wants_lines(argv)):
        return _run(argv, Caller(transports=transports or {}))
    from raftfleet.report import JsonLines

    lines = JsonLines(sys.stdout)
    with redirect_stdout(sys.stderr):
        code = _run(argv, Caller(lines, transports or {}))
    lines.finish(code)
    return code


def _run(argv: list[str], caller: Caller) -> int:
    lines = caller.lines
    try:
        code = root.main(argv, prog_name="raftfleet", standalone_mode=False, obj=caller)
        return int(code) if isinstance(code, int) else ExitCode.PASSED
    except click.exceptions.NoArgsIsHelpError as error:
        click.echo(error.ctx.get_help())
        return ExitCode.USAGE
    except click.ClickException as error:
        error.show()
        _write_error(lines, error)
        return ExitCode.USAGE
    except (click.Abort, KeyboardInterrupt):
        click.echo("interrupted", err=True)
        return ExitCode.INTERRUPTED
    except RaftfleetError as error:
        return _show_error(error, lines)
    except BrokenPipeError:
        return ExitCode.PASSED
    except Exception as error:  # noqa: BLE001 - the last line of defence says what to report
        click.echo(_defect(error), err=True)
        _write_error(lines, error)
        return ExitCode.DEFECT


def _show_error(error: RaftfleetError, lines: JsonLines | None) -> ExitCode:
    """Print an error and those that were found with it, and how many there are."""
    from raftfleet.session.errors import all_errors

    errors = all_errors(error)
    for one in errors:
        click.echo(f"error: {one}", err=True)
        _write_error(lines, one)
    if len(errors) > 1:
        click.echo(f"{len(errors)} errors", err=True)
    return error.exit_code


def _write_error(lines: JsonLines | None, error: Exception) -> None:
    if lines is not None:
        lines.error(error_event(error))


def _defect(error: Exception) -> str:
    """Return a message that says where the defect is, without a traceback."""
    frames = traceback.extract_tb(error.__traceback__)
    own_frames = [f for f in frames if "raftfleet" in f.filename] or list(frames)
    where = (
        f"{own_frames[-1].filename}:{own_frames[-1].lineno} in {own_frames[-1].name}"
        if own_frames
        else "unknown"
    )
    return (
        f"defect in raftfleet: {type(error).__name__}: {error}\n  at {where}\n"
        "hint: this is not your fault; please report it with this text and the run folder"
    )
