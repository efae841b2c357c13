"""Controls a node with the user's shell commands in the inventory variable `raft_commands`.

raftfleet is not the parent of the node's process, so it cannot obtain the exit status. After
killing the node, raftfleet also runs the user's ``stop`` command, so that no service manager
restarts the node.
"""

import posixpath
import re
from collections.abc import Iterator, Mapping
from contextlib import suppress
from pathlib import Path
from shlex import join, quote, shlex
from textwrap import shorten
from typing import Final

from raftfleet.errors import nearest_hint
from raftfleet.inventory.marked import MarkedDict, mark_of
from raftfleet.systems.setting_errors import setting_error
from raftfleet.util.redaction import mask_by_syntax
lazy from raftfleet.systems.protocol import Node, System

from .external import ExternalSupervisor, OutputLine
from .external_unit import PROCESS
from .manual_start import ManualStart
from .unit_journal import JOURNAL_FUNCTIONS, NO_JOURNAL, journal_lines

__all__ = ["ExternalCommands"]

_KEYS: Final = {
    "start": "a command that starts the node and returns",
    "stop": "a command that stops it, by default a signal to its pid",
    "pid": "a command that prints its pid, or the path of a file that holds it",
    "others": "a command that prints the pids of its other processes, to kill and pause them with it",
}
_OPTIONAL: Final = ("stop", "others")
_SHOWN: Final = 100
_SCRIPT_TIME: Final = 30.0
"""The seconds for a vendor's script, which can run a recovery before it starts the node."""
_PATH: Final = re.compile(r"/\S+")
_STOPS_UNIT: Final = re.compile(r"systemctl stop ([\w@:.-]+[.]service)")
_INIT_SCRIPT: Final = re.compile(r"(/etc/(?:rc[.]d/)?init[.]d/[\w.-]+) start")
_BEFORE_PROGRAM: Final = re.compile(r"[;&|(]+")
_LAUNCHER: Final = re.compile(
    r"(/usr)?(/bin/)?(exec|env|nohup|setsid|sh|bash|python3?|[.])|-.*|\w+=.*"
)
_TRUST: Final = Path(__file__).parents[1] / "on_host" / "trust.sh"


class ExternalCommands(ExternalSupervisor):
    """A supervisor that starts, stops and finds a node with commands from the inventory."""

    variable = "raft_commands"
    no_output = (
        "set raft_output_file to the file that receives the node's output. If the output is"
        " discarded, as a daemon's is, set a log file in the node's configuration and restart it"
    )
    keeps_output = False
    functions = "".join(
        path.read_text(encoding="utf-8") for path in (_TRUST, Path(__file__).with_suffix(".sh"))
    )

    def __init__(self, system: System, node: Node, cluster: str, root: str = "") -> None:
        super().__init__(system, node, cluster, root)
        self.commands = _read(node.name, node.variables)
        pid = self.commands["pid"]
        find = f"cat {quote(pid)}" if _PATH.fullmatch(pid) else pid
        self.takes_signal = "stop" not in self.commands
        signal, self._stops = "TERM", dict[str, str]()
        if self.takes_signal:
            signal, stop = system.stop_signal, f"pid=$({find}); ! kill -0 $pid || kill -"
            self.commands["stop"] = f"{stop}{signal} $pid"
            for name in {"INT", "TERM"} - {signal}:
                self._stops[name] = f"sh -c {quote(f'{stop}{name} $pid')}"
        others = "" if node.variables.get(PROCESS) else self.commands.get("others", "")
        self.root_commands = {
            "start": f"sh -c {quote(self.commands['start'])}",
            "stop": f"sh -c {quote(self.commands['stop'])}",
            "kill": _signalling("KILL", find, others),
            "pause": _signalling("STOP", find, others),
            "resume": _signalling("CONT", find, others),
        }
        start = self.commands["start"]
        self.manual = ManualStart.parse(start)
        if self.manual:  # the node's own user can run any program
            start = "" if self.manual.owner else join(self.manual.arguments)
        commands = {f"{use}_command": line for use, line in self.root_commands.items()}
        self.variables = {
            **self.variables,
            **commands,
            **{f"stop_by_{name}": self._stops.get(name, "") for name in ("INT", "TERM")},
            "pid_command": f"sh -c {quote(find)}",
            "stop_signal": signal,
            "pid_programs": " ".join(_programs_in(find)),
            "control_programs": " ".join(
                [*_programs_in(start), *_programs_in(self.commands["stop"]), *_programs_in(others)]
            ),
        }
        if self.manual:
            self.starts_within = max(self.starts_within, _SCRIPT_TIME)
            programs = system.discovery.programs if system.discovery else ()
            names = {system.name, *(program.split()[0] for program in programs)}
            self.variables = {
                **self.variables,
                "start_wait": str(round(self.starts_within * 100)),
                "manual_program": self.manual.arguments[0],
                "manual_folder": self.manual.folder,
                "manual_line": " ".join(self.manual.arguments) if self.manual.is_plain else "",
                "node_owner": self.manual.owner,
                "product_names": "\n".join(sorted(names)),
            }
        if script := _INIT_SCRIPT.fullmatch(self.commands["start"]):
            self.variables = {**self.variables, "init_script": script[1]}
        if unit := _STOPS_UNIT.fullmatch(self.commands["stop"]):
            self.variables = {**self.variables, "wrapper_unit": unit[1]}
            self.functions += JOURNAL_FUNCTIONS
            self.keeps_output, self.no_output = True, NO_JOURNAL

    def planned(self, use: str) -> str:
        """Return the command for `--plan`. ``use`` can also be the name of a graceful signal."""
        return self._stops.get(use) or self.root_commands.get(use, self.root_commands["stop"])

    def output_lines(self, printed: str) -> Iterator[OutputLine]:
        """Parse the unit's entries in the journal."""
        return journal_lines(printed)

    def __str__(self) -> str:
        if not self.manual:
            return f"`{self.commands['start']}`"
        program, *arguments = self.manual.arguments
        line = mask_by_syntax(join([posixpath.basename(program), *arguments]))
        return f"`{shorten(line, _SHOWN, placeholder=' ...', break_on_hyphens=False)}`"


def _signalling(signal: str, find: str, others: str) -> str:
    """Return the command that signals a node's processes. Only its main process has to exist."""
    line = f"kill -{signal} $({find})"
    if others:
        line = f"others=$({others}); {line} && {{ kill -{signal} $others 2>/dev/null; true; }}"
    return f"sh -c {quote(line)}"


def _programs_in(command: str) -> Iterator[str]:
    """Yield the quoted absolute paths of the programs and scripts that a shell command starts."""
    words = shlex(command, posix=True, punctuation_chars=True)
    words.whitespace_split = is_program = True
    with suppress(ValueError):  # the shell reports a quote that is never closed
        for word in words:
            if is_program and word.startswith("/"):
                yield quote(word)
            is_program = bool(
                _BEFORE_PROGRAM.fullmatch(word) or (is_program and _LAUNCHER.fullmatch(word))
            )


def _read(node: str, variables: Mapping[str, object]) -> dict[str, str]:
    name = ExternalCommands.variable
    given = variables[name]
    if not isinstance(given, dict):
        raise setting_error(f"{node}: {name} must be {_shape()}, not {given!r}", mark_of(given))
    for key in given:
        if key not in _KEYS:
            mark = given.key_mark(key) if isinstance(given, MarkedDict) else None
            hint = nearest_hint(str(key), _KEYS, f"expected {_shape()}")
            raise setting_error(f"{node}: {name} has no {key!r}", mark, hint)
    for key, what in _KEYS.items():
        if key not in given and key in _OPTIONAL:
            continue
        if not isinstance(given.get(key), str) or not given[key].strip():
            raise setting_error(
                f"{node}: {name} is missing {key!r}", mark_of(given), f"{key} is {what}"
            )
    return {key: str(given[key]).strip() for key in _KEYS if key in given}


def _shape() -> str:
    return f"{{{', '.join(f'{key}: ...' for key in _KEYS if key != 'others')}}}"
