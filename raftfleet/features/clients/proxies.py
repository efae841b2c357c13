"""Reads the errors that a pooler on a node's host has sent to its clients."""

import re
from collections.abc import Iterator
from contextlib import suppress
from shlex import quote
from typing import Final

from raftfleet.errors import RaftfleetError
from raftfleet.systems.protocol import Rejections
from raftfleet.transport import Command, Exited
lazy from raftfleet.cluster.hosts.host_shell import HostShell
lazy from raftfleet.cluster.related.client_path import Proxy

from .domain.rejections import ACCESS

__all__ = ["pooler_errors"]

_POOLER_ERROR: Final = re.compile(r"(?m)^.*?/(?P<login>\S+)@\S+ pooler error: (?P<text>.+)")


def pooler_errors(
    proxy: Proxy, shell: HostShell, timeout: float
) -> Iterator[tuple[str, Rejections]]:
    """Yield each recent line in which PgBouncer logged an error that it sent to a client."""
    line = f"[ -f {quote(proxy.log)} ] && tail -n 100 -- {quote(proxy.log)} | grep 'pooler error'"
    with suppress(RaftfleetError):
        outcome = shell.transport.run(Command(line, become=shell.user), timeout=timeout)
        text = outcome.stdout.decode(errors="replace") if isinstance(outcome, Exited) else ""
        for error in _POOLER_ERROR.finditer(text):
            yield error[0], Rejections(ACCESS, error["text"], login=error["login"])
