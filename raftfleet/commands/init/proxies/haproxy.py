"""Reads the listeners of a running HAProxy from its configuration files."""

from __future__ import annotations

import posixpath
import re
import shlex
from itertools import pairwise
from typing import TYPE_CHECKING, Final

from raftfleet.util.record import Record

from .listeners import ConfigError, Listener, normalized

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from .listeners import Files, Server

__all__ = ["listeners"]

_SECTIONS: Final = frozenset(
    {
        "acme", "backend", "cache", "crt-store", "defaults", "fcgi-app", "frontend", "global",
        "http-errors", "listen", "log-forward", "mailers", "peers", "program", "resolvers", "ring",
        "traces", "userlist",
    }
)  # fmt: skip
_CHECKS_REPLICA: Final = re.compile(
    r"/(?:replica|read-only|(?:a?sync|quorum)\w*|slave)\b|role:(?:slave|replica)"
)
_CHECKS_PRIMARY: Final = re.compile(r"/(?:primary|master|leader|read-write)\b|role:master")
_NAMED_REPLICA: Final = re.compile(
    r"(?:^|[\W_])(?:replicas?|standbys?|slaves?|read[-_]?only|ro)(?:$|[\W_])", re.IGNORECASE
)
_VARIABLE: Final = re.compile(r"\$(?:\{(\w+)(?:-([^}]*))?\}|(\w+))")


class _Section(Record):
    """A section of an HAProxy configuration, with each line split into words."""

    kind: str
    name: str
    lines: list[list[str]]
    defaults: _Section | None = None

    def all(self, *keyword: str) -> list[list[str]]:
        """Return the arguments of each line of this HAProxy section that starts with ``keyword``.

        If the section has no such line, the lines of the `defaults` section are used.
        """
        own = [line[len(keyword) :] for line in self.lines if line[: len(keyword)] == [*keyword]]
        arguments = [words for words in own if words]
        return arguments if own or not self.defaults else self.defaults.all(*keyword)


def listeners(arguments: Sequence[str], read: Files) -> Iterator[Listener]:
    """Yield a listener for each pair of bound address and backend, given HAProxy's command line."""
    sections = _sections(_configuration(arguments, read))
    backends = {s.name: s for s in sections if s.kind in {"backend", "listen"}}
    for front in sections:
        if front.kind not in {"frontend", "listen"} or ["disabled"] in front.lines:
            continue
        names = [words[0] for words in (*front.all("default_backend"), *front.all("use_backend"))]
        names = [front.name] * (front.kind == "listen") + names
        for addresses, *flags in front.all("bind"):
            for address, port in filter(None, map(_address, addresses.split(","))):
                for back in (backends[name] for name in names if name in backends and port):
                    servers = [*back.all("server"), *back.all("server-template")]
                    yield Listener(
                        front.name,
                        address,
                        port,
                        tuple(_servers(back, port)),
                        _read_only(front, back),
                        tls="ssl" in flags,
                        originates_tls=any(
                            "ssl" in s for s in servers + back.all("default-server")
                        ),
                    )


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


def _sections(text: str) -> list[_Section]:
    sections: list[_Section] = []
    variables: dict[str, str] = {}

    def value(match: re.Match[str]) -> str:
        return variables.get(match[1] or match[3], match[0] if match[2] is None else match[2])

    for line in text.splitlines():
        try:
            words = [_VARIABLE.sub(value, word) for word in shlex.split(line, comments=True)]
        except ValueError:  # an unbalanced quote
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
                _Section(words[0], "".join(words[1:2]), lines, defaults[-1] if inherits else None)
            )
        elif words and sections:
            sections[-1].lines.append(words)
    return sections


def _address(text: str, listening_port: int = 0) -> Server | None:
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


def _servers(backend: _Section, listening_port: int) -> Iterator[Server]:
    for keyword, position in (("server", 1), ("server-template", 2)):
        for words in backend.all(keyword):
            if len(words) > position and (server := _address(words[position], listening_port)):
                yield server


def _read_only(front: _Section, back: _Section) -> str:
    """Return why an HAProxy backend appears to route to read-only replicas, or "" if it does not.

    The reason is based on the backend's health check, or on its name or its frontend's name.
    """
    lines = back.all("option", "httpchk") + back.all("http-check") + back.all("tcp-check")
    checks = " ".join(word for line in lines for word in line)
    inverted = any(line[:2] == ["expect", "!"] or "503" in line for line in lines)
    if not inverted and (match := _CHECKS_REPLICA.search(checks)):
        return f"its health check uses {match[0]}"
    if match := _CHECKS_PRIMARY.search(checks):
        return f"its health check expects {match[0]} to fail" if inverted else ""
    names = (name for name in (front.name, back.name) if _NAMED_REPLICA.search(name))
    return next((f"it is named {name}" for name in names), "")
