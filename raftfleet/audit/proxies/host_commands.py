"""Runs the read-only scripts that inspect the proxies on a host."""

from base64 import b64decode
from contextlib import suppress
from shlex import join
from typing import Final

from raftfleet.cluster.hosts.host_shell import Reply, host_script
from raftfleet.errors import RaftfleetError, UnreachableError
from raftfleet.transport import Command, Exited, Transport
from raftfleet.transport.sudo import ROOT_IF_PERMITTED

from .listeners import ConfigError

__all__ = ["decoded", "read_files", "read_statistics", "run"]

_TIMEOUT: Final = 20.0
_LARGEST_OUTPUT: Final = 32 << 20


def run(
    transport: Transport,
    act: str,
    *words: str,
    become: str | None = None,
    script: str = "proxies.sh",
) -> Reply:
    """Run a script with the arguments ``words``. Raises `UnreachableError` if it fails."""
    line = f"act={act}; set -- {join(words)}\n{host_script(script)}"
    command = Command(line, become=become, label=script, max_output=_LARGEST_OUTPUT)
    outcome = transport.run(command, timeout=_TIMEOUT)
    if not (isinstance(outcome, Exited) and outcome.ok):
        raise UnreachableError(
            f"{transport.host}: the search for proxies did not finish. If applications connect through a proxy on this host, add its address to `raft_endpoints`"
        )
    if outcome.truncated:
        raise ConfigError(f"{words[-1]} is too large to be read")
    return Reply.of(outcome)


def _with_sudo(transport: Transport, act: str, *words: str) -> Reply:
    """Run proxies.sh, and repeat it with sudo if the login user is denied."""
    reply = run(transport, act, *words)
    if "denied" in reply:
        with suppress(RaftfleetError):
            return run(transport, act, *words, become=ROOT_IF_PERMITTED)
    return reply


def read_files(transport: Transport, pid: str, pattern: str) -> list[tuple[str, str]]:
    """Return the path and the text of each file that matches a pattern, as a process sees it."""
    reply = _with_sudo(transport, "read", pid, pattern)
    if "denied" in reply:
        raise ConfigError(f"the login user is not permitted to read {pattern}")
    files = [line.split(" ") for line in reply.all("file")]
    return [(decoded(path), decoded(text).removeprefix("\ufeff")) for path, text in files]


def read_statistics(transport: Transport, pid: str, socket: str, request: str) -> str:
    """Return HAProxy's response to a request on a Unix socket, or "" if there is none."""
    return decoded(_with_sudo(transport, "ask", pid, socket, request).last("response"))


def decoded(text: str) -> str:
    """Decode a base64 value of the scripts."""
    return b64decode(text).decode(errors="replace")
