"""Searches the commands and shell scripts that a host runs at boot."""

import re
from collections.abc import Iterator, Mapping, Sequence
from posixpath import basename
from typing import Final

from raftfleet.util.record import Record

type BootScripts = Mapping[str, Sequence[str]]
"""The lines of each unit, cron file and script, by path."""

_ENTRY_POINT: Final = re.compile(r"[.]service$|/cron[^/]*(/|$)")
_PREFIX: Final = re.compile(r"^\s*(Exec\w+\s*=[-@:+!]*|@reboot( root)?\b)|(^|\s)#.*")
_MESSAGE: Final = re.compile(r"""\b(echo|printf|logger)\s("[^"]*"|'[^']*'|[^;&|"'])*""")
_OPENS: Final = re.compile(r"(?:^|[;&|])\s*(?:if|case|for|while|until)\s|\{(?=\s|$)")
_CLOSES: Final = re.compile(r"(?:^|;)\s*(?:fi|esac|done|\})(?!\w)")
_BRANCH: Final = re.compile(rf"{_OPENS.pattern}|&&|\|\|")
_UNIT_CONDITION: Final = re.compile(r"\s*(Condition\w+|ExecCondition)\s*=")
_LEVELS: Final = 2


class BootCall(Record, frozen=True):
    """A command that the boot can run.

    Attributes:
        files: The unit or cron file, followed by the scripts through which it runs the command.
        certain: Whether no condition precedes the command.
    """

    command: str
    files: tuple[str, ...]
    certain: bool

    @property
    def source(self) -> str:
        """The unit or cron file, and the script that it calls."""
        entry, *scripts = self.files
        name = basename(entry) if entry.endswith(".service") else entry
        return f"{scripts[0]} (from {name})" if scripts else name


def find_call(scripts: BootScripts, pattern: str) -> BootCall | None:
    """Return a command at boot that matches a regular expression, preferably an unconditional one."""
    entries = filter(_ENTRY_POINT.search, scripts)
    calls = [call for entry in entries for call in _calls(scripts, pattern, (entry,), certain=True)]
    return min(calls, key=lambda call: (not call.certain, len(call.files)), default=None)


def start_pattern(names: Sequence[str]) -> str:
    """Return a regular expression for the commands that start a unit or container with these names."""
    name = "|".join(re.escape(name.removesuffix(".service")) for name in names)
    name = rf"(?:(?<![\w.@-])|(?<=:-))({name})([.]service)?(?![\w.@-])"
    by_manager = rf"\b(systemctl|docker|podman) ([^;&|]* )?((re)?start|enable --now) [^;&|]*?{name}"
    return rf"{by_manager}|(\bservice |/init[.]d/){name} (re)?start"


def _calls(
    scripts: BootScripts, pattern: str, files: tuple[str, ...], *, certain: bool
) -> Iterator[BootCall]:
    lines, depth = scripts[files[-1]], 0
    certain = certain and not any(map(_UNIT_CONDITION.match, lines))
    paths = {n: p for p in scripts if not _ENTRY_POINT.search(p) for n in (p, basename(p))}
    for line in "\n".join(lines).replace("\\\n", " ").splitlines():
        code = _MESSAGE.sub("", _PREFIX.sub("", line))
        branch = _BRANCH.search(code)
        unconditional = (branch.start() if branch else len(code)) if certain and not depth else 0
        if match := re.search(pattern, code):
            yield BootCall(match[0], files, match.start() < unconditional)
        for word in re.finditer(r"[\w./@+-]+", code) if len(files) <= _LEVELS else ():
            if (path := paths.get(word[0])) and path not in files:
                always = word.start() < unconditional
                yield from _calls(scripts, pattern, (*files, path), certain=always)
        depth = max(0, depth + len(_OPENS.findall(code)) - len(_CLOSES.findall(code)))
        certain = certain and not re.search(r"\b(exit|return)\b", code)
