"""Parses the syntax of HAProxy's configuration files."""

import posixpath
import re
import shlex
from collections.abc import Sequence
from itertools import pairwise
from typing import Final

from raftfleet.util.record import Record

from .listeners import ConfigError, Files, Server, normalized

__all__ = ["Section", "parse_address", "read_sections"]

_SECTIONS: Final = frozenset(
    {
        "acme", "backend", "cache", "crt-store", "defaults", "fcgi-app", "frontend", "global",
        "healthcheck", "http-errors", "listen", "log-forward", "mailers", "peers", "program",
        "resolvers", "ring", "traces", "userlist",
    }
)  # fmt: skip
_VARIABLE: Final = re.compile(r"\$(?:\{(\w+)(?:-([^}]*))?\}|(\w+))")


class Section(Record):
    """A section of an HAProxy configuration, with each line split into words.

    ``is_conditional`` is true if any of its lines is inside an `.if` block, which is not evaluated.
    """

    kind: str
    name: str
    lines: list[list[str]]
    defaults: Section | None = None
    is_conditional: bool = False

    @property
    def inherited_lines(self) -> list[list[str]]:
        """The lines of the `defaults` sections, followed by the section's own lines."""
        return [*(self.defaults.inherited_lines if self.defaults else ()), *self.lines]

    def all(self, *keyword: str) -> list[list[str]]:
        """Return the arguments of each line of this HAProxy section that starts with ``keyword``.

        If the section has no such line, the lines of the `defaults` section are used.
        """
        own = [line[len(keyword) :] for line in self.lines if line[: len(keyword)] == [*keyword]]
        arguments = [words for words in own if words]
        return arguments if own or not self.defaults else self.defaults.all(*keyword)


def read_sections(arguments: Sequence[str], read: Files) -> list[Section]:
    """Return the sections of all files that HAProxy's command line names."""
    return _sections(_configuration(arguments, read))


def _configuration(arguments: Sequence[str], read: Files) -> str:
    folder = next((value for option, value in pairwise(arguments) if option == "-C"), "")
    paths = [value for option, value in pairwise(arguments) if option == "-f"]
    paths += arguments[arguments.index("--") + 1 :] if "--" in arguments else []
    texts = []
    for path in (posixpath.join(folder, path) for path in paths):
        files = read(path)
        if not files and path.endswith(".cfg"):  # a directory is allowed to be empty
            raise ConfigError(f"its configuration file {path} was not found")
        texts += [text for _, text in files]
    if not texts:
        raise ConfigError(
            "no configuration was found in the paths that its command line names with `-f`"
        )
    return "\n".join(texts)


def _sections(text: str) -> list[Section]:
    sections: list[Section] = []
    variables: dict[str, str] = {}
    depth = 0

    def value(match: re.Match[str]) -> str:
        return variables.get(match[1] or match[3], match[0] if match[2] is None else match[2])

    for line in text.splitlines():
        try:
            words = [_VARIABLE.sub(value, word) for word in _words(line)]
        except ValueError:  # an unbalanced quote
            continue
        if words and words[0].startswith("."):
            depth += {".if": 1, ".endif": -1}.get(words[0], 0)
            continue
        if len(words) == 3 and words[0] in {"setenv", "presetenv"}:
            variables[words[1]] = words[2]
        elif words and words[0] in _SECTIONS:
            named = words[-1] if "from" in words[1:-1] else None
            defaults = [s for s in sections if s.kind == "defaults" and named in {None, s.name}]
            inherits = defaults and (named or words[0] != "defaults")
            # Old versions accept `listen NAME ADDRESS:PORT`.
            lines = [["bind", words[2]]] if len(words) == 3 and not named else []
            sections.append(
                Section(words[0], "".join(words[1:2]), lines, defaults[-1] if inherits else None)
            )
        elif words and sections:
            sections[-1].lines.append(words)
            sections[-1].is_conditional |= depth > 0
    return sections


def _words(line: str) -> list[str]:
    """Split a line. The escape sequence for a line feed becomes a NUL, which shlex keeps."""
    if not re.search(r"""["'\\#]""", line):  # shlex takes seconds for a large file
        return line.split()
    return shlex.split(line.replace("\\r", "").replace("\\n", "\0"), comments=True)


def parse_address(text: str, listening_port: int = 0) -> Server | None:
    """Parse an address of HAProxy, or return None if it is not a TCP address.

    A server's port can be omitted or be an offset. It then depends on ``listening_port``.
    """
    family, _, text = text.rpartition("@")
    if family not in {"", "ipv4", "ipv6", "tcp", "tcp4", "tcp6"} or re.search(r"^/|\$", text):
        return None
    host, colon, port = text.rpartition(":")
    if not colon or text.endswith("]") or not port:
        return normalized(host if colon and not port else text), listening_port
    if not (number := re.fullmatch(r"([+-]?)(\d+)(?:-\d+)?", port)):
        return None
    return normalized(host), listening_port + int(number[1] + number[2]) if number[1] else int(
        number[2]
    )
