"""Derives `raft_commands` for a node that was started in the background, for example with `nohup`."""

from __future__ import annotations

import re
import shlex
from base64 import b64decode
from typing import TYPE_CHECKING, Final

from raftfleet.cluster.hosts.host_shell import Reply, host_script, plain
from raftfleet.errors import TaskError
from raftfleet.transport.protocol import Command
from raftfleet.util.redaction import is_secret_name

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from raftfleet.transport.protocol import Transport

__all__ = ["unsupervised_commands"]

_TIMEOUT: Final = 20.0
_OF_THE_LOGIN: Final = re.compile(
    r"(SSH|XDG|DBUS|SUDO|TMUX|LESS|HIST|BASH_FUNC).*|LS_COLORS|TERM|SHLVL|OLDPWD|MAIL|MOTD_SHOWN|_"
)
"""Environment variables that describe the login session in which a node was started."""
_OPEN_OUTPUT: Final = 'true >>"$0" && exec >>"$0" 2>&1; exec "$@"'
_SUPERVISORS: Final = ("supervisord", "runsv", "s6-")
_UNSAFE: Final = re.compile(r"://[^/\s]*@|\{[{%#]|[\x00-\x1f\x7f\ufffd]")
"""Text that must not get into an inventory: URLs with credentials, templates and binary data."""


def unsupervised_commands(
    transport: Transport, pid: str, become: str | None = None
) -> dict[str, str]:
    """Derive shell commands that restart and find a process which was started with, say, `nohup`.

    The result has the keys `start` and `pid`, as in the inventory variable `raft_commands`.
    ``become`` is the user that inspects the process, and that has to run the commands.

    Raises `TaskError` if that is unsafe, for example because the process has a supervisor or has
    secrets in its environment. The message is a clause about the process, for use in a longer one.
    """
    script = f"pid={shlex.quote(pid)}\n{host_script('unsupervised.sh')}"
    reply = Reply.of(
        transport.run(Command(script, become=become, label="unsupervised.sh"), timeout=_TIMEOUT)
    )
    parent, _, parent_name = reply.last("parent").partition(" ")
    arguments, folder = _words(reply.last("arguments")), reply.last("folder")
    environment = {
        name: value
        for name, _, value in (word.partition("=") for word in _words(reply.last("environment")))
        if not _OF_THE_LOGIN.fullmatch(name)
    }
    if (parent != "1" and parent_name != "systemd") or parent_name.startswith(_SUPERVISORS):
        raise TaskError(f"its parent process {plain(parent_name)} may be supervising it")
    if not (folder.startswith("/") and "PATH" in environment):
        raise TaskError("the login user cannot read that process's environment variables")
    if not arguments or " " in arguments[0] or "" in arguments:
        raise TaskError("it has overwritten its command line, which hides how it was started")
    options = [word.lstrip("-").partition("=")[0] for word in arguments if word.startswith("-")]
    if secrets := [
        name for name in (*options, *environment) if name != "PWD" and is_secret_name(name)
    ]:
        raise TaskError(
            f"its start command contains the secret `{plain(secrets[0])}`, which must not be copied into the inventory"
        )
    start = _start_command(reply, arguments, environment)
    if _UNSAFE.search(start):
        raise TaskError(
            "it was started with credentials or special characters, which cannot be copied into the inventory"
        )
    pattern = shlex.quote(re.sub(r"[][.^$*+?(){}|\\]", r"\\\g<0>", " ".join(arguments)))
    # The pattern must select only this process, or a drill could kill another instance.
    if transport.run(
        Command(f"pgrep -xf {pattern}", become=become), timeout=_TIMEOUT
    ).out.split() != [pid]:
        raise TaskError("`pgrep` cannot identify it uniquely by its command line")
    return {"start": start, "pid": f"pgrep -oxf {pattern}"}


def _start_command(reply: Reply, arguments: Sequence[str], environment: Mapping[str, str]) -> str:
    words = ["env", "-i", *(f"{name}={value}" for name, value in environment.items()), "nohup"]
    limits = "".join(
        f"{command} {reply.last(key)}; "
        for command, key in (("ulimit -Sn", "files"), ("umask", "umask"))
        if reply.last(key).isdecimal()
    )
    output = shlex.quote(reply.last("output", "/dev/null"))
    folder = shlex.quote(reply.last("folder"))
    command, redirection = shlex.join([*words, *arguments]), f">>{output} 2>&1 &"
    if "owner" in reply:
        if (
            "untrusted" in reply
        ):  # root must not open a file that another user can replace with a link
            command = f"/bin/sh -c {shlex.quote(_OPEN_OUTPUT)} {output} {command}"
            redirection = ">/dev/null 2>&1 &"
        user, group = reply.last("owner").split()
        command = f"setpriv --reuid={user} --regid={group} --init-groups {command}"
    return f"cd {folder} || exit; {limits}{command} {redirection}"


def _words(encoded: str) -> list[str]:
    text = b64decode(encoded).decode("utf-8", "replace")
    return text.removesuffix("\0").split("\0") if text else []
