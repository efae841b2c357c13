"""The command-line interface. Each command is a module that is imported on demand."""

import errno
import gc
import importlib
import logging
import os
import sys
import traceback
from collections.abc import Mapping, Sequence
from contextlib import redirect_stdout, suppress

import click
from click.shell_completion import CompletionItem

from raftfleet import __version__
from raftfleet.errors import ExitCode, RaftfleetError, UsageError, nearest
from raftfleet.util.clock import note_launch
from raftfleet.util.closed_terminal import guard_process
from raftfleet.util.debug_log import internal_error_text, stop_debug
from raftfleet.util.library_imports import defer_unused_imports
from raftfleet.util.redaction import escape_controls
lazy from raftfleet.journal.error_events import all_errors
lazy from raftfleet.judge.report import JsonLines
lazy from raftfleet.shipped import shipped
lazy from raftfleet.transport import Transport
lazy from raftfleet.util.suggestions import runnable

from .caller import Caller
from .debug import DEBUG, add_debug_option
from .option_sections import lay_out_help, write_examples
from .output import error_event, wants_lines

__all__ = ["main"]

_log = logging.getLogger(__name__)

# Heading -> command name -> (module in raftfleet.cli, summary for --help). The summaries are kept
# here so that --help does not have to import every command. Each has to fit on one line.
_SECTIONS = {
    "Start here": {
        "demo": ("demo", "Run sample drills in a sandbox on this machine."),
        "audit": ("audit", "Find risks on the given hosts, without injecting a fault."),
        "init": ("init", "Discover the clusters on the given hosts, and write hosts.yml."),
        "drill": ("drill", "Run drills by name against a running cluster."),
        "validate": ("validate", "Run a suite of drills on every cluster of an inventory."),
    },
    "Other ways to run drills": {
        "observe": ("observe", "Judge a procedure of your own, such as a restart or a restore."),
        "explore": ("explore", "Inject random sequences of faults until a check fails."),
        "serve": ("serve", "Run drills on a schedule, and serve Prometheus metrics."),
    },
    "Stored runs": {
        "report": ("report", "Show a stored run as text, JSON, Markdown or JUnit XML."),
        "runs": ("runs", "List stored runs, or delete old runs."),
        "history": ("history", "Show how timings changed over all runs, and why."),
        "compare": ("compare", "Show the differences between two runs or two stored audits."),
        "export": ("export", "Export the metrics of a finished run."),
        "import": ("import_", "Convert a recording of a real cluster into a run directory."),
    },
    "Control, set up and troubleshoot": {
        "status": ("status", "Show the role, term and leader that each node reports."),
        "heal": ("heal", "Undo the faults that a killed run left on the cluster."),
        "up": ("up", "Deploy any changes and start every node that is down."),
        "down": ("down", "Stop every node gracefully."),
        "play": ("play", "Run a playbook, as ansible-playbook would."),
        "ping": ("ping", "Check each host's connectivity, latency, clock and privileges."),
        "inventory": (
            "inventory",
            "Print hosts, groups and variables, as ansible-inventory would.",
        ),
        "sudoers": ("sudoers", "Print the sudoers lines that drills need."),
        "sandbox": ("sandbox", "Manage local test hosts that run in Linux namespaces."),
        "check-system": ("check_system", "Test a system description against a running cluster."),
        "completion": ("completion", "Print the tab completion script for a shell."),
    },
}
COMMANDS = {name: entry for section in _SECTIONS.values() for name, entry in section.items()}

_WITH_EVENTS = frozenset(
    {"demo", "play", "drill", "observe", "validate", "explore", "up", "down", "report"}
)
"""The commands for which `--output jsonl` prints all events of a run."""

_MANY_IMPORTS = 100
_STORAGE_ERRORS = frozenset({errno.ENOSPC, errno.EDQUOT, errno.EFBIG, errno.EROFS})

_FOOTER = """
Exit codes: 0 passed, 2 a task failed, 3 a drill or audit failed, 4 unreachable,
5 invalid usage or file, 6 inconclusive, 130 interrupted, 250 internal error.
Manual: docs/index.md, in the directory that `raftfleet --share-dir` prints.
"""


class CommandTable(click.Group):
    """A Click group that imports a command's module only when that command is used."""

    def list_commands(self, ctx: click.Context) -> list[str]:
        """Return the command names in the order of `--help`."""
        del ctx
        return [*COMMANDS]

    def get_command(self, ctx: click.Context, cmd_name: str) -> click.Command | None:
        """Import and return a command, or return None if the name is unknown."""
        del ctx
        if (entry := COMMANDS.get(cmd_name)) is None:
            return None
        module = importlib.import_module(f"raftfleet.cli.{entry[0]}")
        command: click.Command = module.command
        add_debug_option(command)
        lay_out_help(command, cmd_name)
        return command

    def resolve_command(
        self, ctx: click.Context, args: list[str]
    ) -> tuple[str | None, click.Command | None, list[str]]:
        """Look up a command, and suggest the closest name if it is unknown."""
        word = args[0] if args else ""
        if word not in COMMANDS and not word.startswith("-"):
            close = nearest(word, COMMANDS)
            more = f" Did you mean {close}?" if close else f" Commands: {', '.join(COMMANDS)}."
            raise click.UsageError(f"No such command {word!r}.{more}", ctx)
        return super().resolve_command(ctx, args)

    def shell_complete(self, ctx: click.Context, incomplete: str) -> list[CompletionItem]:
        """Return shell completions for commands and options, without importing any command."""
        fitting = [
            CompletionItem(name, help=line)
            for name, (_, line) in COMMANDS.items()
            if name.startswith(incomplete)
        ]
        return fitting or click.Command.shell_complete(self, ctx, incomplete)

    def format_options(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        """Write examples and the commands by purpose for `--help`, without importing any command."""
        del ctx
        write_examples("", formatter)
        width = max(map(len, COMMANDS))
        for heading, commands in _SECTIONS.items():
            with formatter.section(heading):
                formatter.write_dl([(n.ljust(width), line) for n, (_, line) in commands.items()])
        formatter.write(_FOOTER)


def _print_share_dir(context: click.Context, _: click.Parameter, wanted: object) -> None:
    if wanted and not context.resilient_parsing:
        click.echo(shipped("playbooks").parent)
        context.exit()


@click.group(
    cls=CommandTable,
    options_metavar="[--version|--share-dir] [--debug]",
    subcommand_metavar="COMMAND [--help] [ARGS]...",
    context_settings={"help_option_names": ["-h", "--help"], "max_content_width": 100},
)
@click.version_option(__version__, prog_name="raftfleet")
@click.option(
    "--share-dir",
    is_flag=True,
    expose_value=False,
    callback=_print_share_dir,
    help="Print the directory of the bundled playbooks, roles, dashboards and manual.",
)
def root() -> None:
    """Run failover drills on replicated systems over SSH, and check the results."""


add_debug_option(root)


def main(argv: Sequence[str] | None = None) -> None:
    """Run the command line and exit the process with its exit code."""
    note_launch()
    defer_unused_imports()
    _exempt_modules_from_gc()
    guard_process()
    code = run(list(sys.argv[1:] if argv is None else argv))
    try:
        _flush_output()
    except OSError:  # already reported; another failure at exit would change the exit code to 120
        os.dup2(os.open(os.devnull, os.O_WRONLY), sys.stdout.fileno())
    gc.freeze()  # skip the full garbage collection that Python performs at exit
    sys.exit(code)


def _exempt_modules_from_gc() -> None:
    """Skip each garbage collection that follows many imports, whose objects are never garbage."""
    imported = len(sys.modules)

    def freeze(*_: object) -> None:
        nonlocal imported
        if len(sys.modules) > imported + _MANY_IMPORTS:
            gc.freeze()
        imported = len(sys.modules)

    gc.set_threshold(100_000)
    gc.callbacks.append(freeze)


def _flush_output() -> None:
    if sys.stdout:
        with suppress(BrokenPipeError):
            sys.stdout.flush()


def run(argv: list[str], transports: Mapping[str, Transport] | None = None) -> int:
    """Run one raftfleet command line and return its exit code.

    Errors are printed without a traceback unless `--debug` is given. ``transports`` maps host names
    to open connections, which are used instead of connecting to those hosts.

    With `--output jsonl`, standard output contains only JSON Lines and always ends with a `recap`
    object. All other output goes to standard error.
    """
    name = next((word for word in argv if word != DEBUG), "")
    if not (name in _WITH_EVENTS and wants_lines(argv)):
        return _run(argv, Caller(None, transports or {}, (*argv,)))
    lines = JsonLines(sys.stdout)
    with redirect_stdout(sys.stderr):
        code = _run(argv, Caller(lines, transports or {}, (*argv,)))
    lines.finish(code)
    return code


def _run(argv: list[str], caller: Caller) -> int:
    lines = caller.lines
    try:
        code = root.main(argv, prog_name="raftfleet", standalone_mode=False, obj=caller)
        if not code:  # a failure keeps its own exit code
            _flush_output()
        return int(code) if isinstance(code, int) else ExitCode.PASSED
    except click.exceptions.NoArgsIsHelpError as error:
        click.echo(error.ctx.get_help())
        return ExitCode.USAGE
    except click.ClickException as error:
        error.show()
        _write_error(lines, error)
        return ExitCode.USAGE
    except click.Abort, KeyboardInterrupt:
        _log.debug("interrupted", exc_info=True)
        click.echo("interrupted", err=True)
        return ExitCode.INTERRUPTED
    except RaftfleetError as error:
        _log.debug("the command failed", exc_info=True)
        return _show_error(error, lines, argv)
    except BrokenPipeError:
        return ExitCode.PASSED
    except Exception as error:  # noqa: BLE001 - any other exception is reported as an internal error
        if isinstance(error, OSError) and error.errno in _STORAGE_ERRORS:
            return _show_error(_storage_error(error), lines, argv)
        _log.exception("internal error")
        click.echo(internal_error_text(_internal_error_message(error)), err=True)
        _write_error(lines, error)
        return ExitCode.DEFECT
    finally:
        stop_debug()


def _storage_error(error: OSError) -> UsageError:
    return UsageError(
        f"cannot write {error.filename or 'the output'}: {error.strerror}",
        hint="free some space on that file system, or write to another one",
    )


def _show_error(error: RaftfleetError, lines: JsonLines | None, argv: Sequence[str]) -> ExitCode:
    """Print an error, or all errors of a failed validation, and return the exit code."""
    errors = all_errors(error)
    for problem in errors:
        message, label, hint = f"error: {problem}".partition("\nhint")
        click.echo(escape_controls(message + label + runnable(hint, argv)), err=True)
        _write_error(lines, problem)
    if len(errors) > 1:
        click.echo(f"{len(errors)} errors", err=True)
    return error.exit_code


def _write_error(lines: JsonLines | None, error: Exception) -> None:
    if lines is not None:
        lines.error(error_event(error))


def _internal_error_message(error: Exception) -> str:
    """Return a short message with an unexpected exception and the place where it was raised."""
    frames = traceback.extract_tb(error.__traceback__)
    our_frames = [f for f in frames if "raftfleet" in f.filename] or list(frames)
    where = (
        f"{our_frames[-1].filename}:{our_frames[-1].lineno} in {our_frames[-1].name}"
        if our_frames
        else "unknown"
    )
    return (
        f"internal error in raftfleet: {type(error).__name__}: {error}\n  at {where}\n"
        "hint: this is a bug; please report it with this message and the run directory"
    )
