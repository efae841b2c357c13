"""Reads the listeners of HAProxy from its configuration files and from the running process."""

import csv
import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import cache
from itertools import chain, pairwise
from typing import Final

from .haproxy_backend import Statistics, read_backend
from .haproxy_syntax import Section, parse_address, read_sections
from .listeners import Backend, Files, Listener

__all__ = ["listeners"]

type Ask = Callable[[str, str], str]
"""Sends a request to the Unix socket with a path, and returns the response, or "" if there is none."""

_CHECKS_REPLICA: Final = re.compile(
    r"/(?:replica|read-only|(?:a?sync|quorum)\w*|slave)\b|role:(?:slave|replica)"
)
_CHECKS_PRIMARY: Final = re.compile(r"/(?:primary|master|leader|read-write)\b|role:master")
_NAMED_REPLICA: Final = re.compile(
    r"(?:^|[\W_])(?:replicas?|standbys?|slaves?|read[-_]?only|ro)(?:$|[\W_])", re.IGNORECASE
)


def listeners(arguments: Sequence[str], read: Files, ask: Ask | None = None) -> Iterator[Listener]:
    """Yield a listener for each pair of bound address and backend, given HAProxy's command line."""
    sections = read_sections(arguments, read)
    backends = {s.name: s for s in sections if s.kind in {"backend", "listen"}}
    statistics = cache(lambda: _statistics(arguments, sections, ask) if ask else {})
    for front in sections:
        if front.kind not in {"frontend", "listen"} or ["disabled"] in front.lines:
            continue
        names = [words[0] for words in (*front.all("default_backend"), *front.all("use_backend"))]
        names = [front.name] * (front.kind == "listen") + names
        for addresses, *flags in front.all("bind"):
            for address, port in filter(None, map(parse_address, addresses.split(","))):
                for back in (backends[name] for name in names if name in backends and port):
                    rows = statistics().get(back.name, {})
                    servers, backend = read_backend(front, back, port, backends, rows)
                    lines = (
                        back.all(key) for key in ("server", "server-template", "default-server")
                    )
                    read_only, is_guess = _read_only(front, backend)
                    yield Listener(
                        front.name,
                        address,
                        port,
                        servers,
                        read_only,
                        is_guess,
                        tls="ssl" in flags,
                        originates_tls=any("ssl" in words for words in chain(*lines)),
                        backend=backend,
                    )


def _statistics(
    arguments: Sequence[str], sections: Sequence[Section], ask: Ask
) -> Mapping[str, Statistics]:
    """Return the servers of each backend, from the first Unix socket that responds to `show stat`."""
    sockets = [(w[0], "") for s in sections if s.kind == "global" for w in s.all("stats", "socket")]
    sockets += ((v.partition(",")[0], "@1 ") for option, v in pairwise(arguments) if option == "-S")
    backends: dict[str, dict[str, dict[str, str]]] = {}
    for address, worker in sockets:
        if (path := address.removeprefix("unix@")).startswith("/") and not backends:
            lines = ask(path, f"{worker}show stat -1 4 -1").removeprefix("# ").splitlines()
            for row in csv.DictReader(lines):
                if row.get("svname") and row.get("status"):
                    backends.setdefault(row["pxname"], {})[row["svname"]] = row
    return backends


def _read_only(front: Section, backend: Backend) -> tuple[str, bool]:
    """Return the evidence that a backend selects replicas, or "", and whether it is only a name."""
    for _, check in backend.checks[:1]:
        required = f"{check.path if check.statuses == (200,) else ''} {check.expects}"
        refused = f"{check.path if check.statuses == (503,) else ''} {check.rejects}"
        if match := _CHECKS_REPLICA.search(required):
            return f"its health check uses {match[0]}", False
        if match := _CHECKS_PRIMARY.search(refused):
            return f"its health check expects {match[0]} to fail", False
        if _CHECKS_PRIMARY.search(required):
            return "", False
    names = [name for name in (front.name, backend.name) if _NAMED_REPLICA.search(name)]
    return f"it is named {names[0]}" if names else "", bool(names)
