"""The shell command that starts a node again which was started by hand, and its parser."""

import posixpath
import re
import shlex
from collections.abc import Mapping, Sequence
from contextlib import suppress
from typing import Final

from raftfleet.util.record import Record

__all__ = ["Launch", "ManualStart", "OpenedFile"]

_COMMAND: Final = re.compile(r"cd (.+?) \|\| exit; (.*?)\benv -i (.*) &(?: sleep \d+)?")
_OWNER: Final = re.compile(r"setpriv --reuid=(\d+) ")
# A log that cannot be opened must not keep the node down.
_STATEMENTS: Final = {
    "both": "true >>{0} && exec >>{0} 2>&1",
    "output": "true >>{0} && exec >>{0}",
    "errors": "true >>{0} && exec 2>>{0}",
    "pid_file": "echo $$ >{0}",
    # It follows no symbolic link, neither to the directory nor to the file.
    "exposed_pid_file": '(cd -P {1} && [ "$PWD" = {1} ] && rm -f {2} && echo $$ | dd conv=excl of={2})',
}


class OpenedFile(Record, frozen=True):
    """A file that a start writes: its `output`, its `errors`, `both` or a `pid_file`.

    Unless ``by_root`` is set, the node's user opens it, because root must not write a path that
    another user can replace with a link. If only root can write such a path, it is an
    `exposed_pid_file`, which is deleted and created again.
    """

    use: str
    path: str
    by_root: bool = False

    @property
    def statement(self) -> str:
        """The shell statement that opens or writes the file."""
        directory, name = posixpath.split(self.path)
        return _STATEMENTS[self.use].format(*map(shlex.quote, (self.path, directory, f"./{name}")))


class Launch(Record, frozen=True, kw_only=True):
    """A command line, and the user, directory, environment, limits and files with which it runs."""

    arguments: Sequence[str]
    folder: str = "/"
    environment: Mapping[str, str] = {}
    uid: int = 0
    gid: int = 0
    open_files: str = ""
    umask: str = ""
    files: Sequence[OpenedFile] = ()

    @property
    def command(self) -> str:
        """The shell command that starts it in the background. Root or the node's user can run it."""
        text = f"cd {shlex.quote(self.folder)} || exit; "
        if self.open_files.isdecimal():
            text += f"ulimit -Sn {self.open_files} || ulimit -n {self.open_files}; "
        if self.umask.isdecimal():
            text += f"umask {self.umask}; "
        if self.uid:
            switch = f"setpriv --reuid={self.uid} --regid={self.gid} --init-groups"
            text += f'[ "$(id -u)" = {self.uid} ] || set -- {switch}; '
        variables = (f"{name}={value}" for name, value in self.environment.items())
        parts = (
            self._opening(by_root=True),
            '"$@"' if self.uid else "",
            self._opening(by_root=False),
            shlex.join(["env", "-i", *variables, "nohup", *self.arguments]),
        )
        return f"{text}{' '.join(filter(None, parts))} >/dev/null 2>&1 &"

    def _opening(self, *, by_root: bool) -> str:
        statements = [file.statement for file in self.files if file.by_root == by_root]
        script = "; ".join([*statements, 'exec "$@"'])
        return f"/bin/sh -c {shlex.quote(script)} sh" if statements else ""


class ManualStart(Record, frozen=True):
    """The command line, directory and environment of a `Launch.command`, and its user's ID unless that is root."""

    arguments: tuple[str, ...]
    owner: str
    folder: str
    environment: Mapping[str, str] = {}

    @property
    def is_plain(self) -> bool:
        """Whether it has no option with a value, which can stem from a change at run time."""
        return not any(word.startswith("--") for word in self.arguments[:-1])

    @classmethod
    def parse(cls, command: str) -> ManualStart | None:
        """Return the parts of a start command that `raftfleet init` has derived, or else None."""
        if match := _COMMAND.fullmatch(command):
            with suppress(ValueError):
                words = shlex.split(match[3])
                owner = _OWNER.search(match[2])
                # The last two words redirect the output.
                end, folder = words.index("nohup"), shlex.split(match[1])[0]
                environment = dict(word.partition("=")[::2] for word in words[:end])
                if arguments := words[end + 1 : -2]:
                    return cls((*arguments,), owner[1] if owner else "", folder, environment)
        return None
