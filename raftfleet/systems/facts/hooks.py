"""Finds the user's own commands in a systemd unit."""

from __future__ import annotations

import re
from typing import Final

_PACKAGED: Final = ("/lib/systemd/", "/usr/lib/systemd/")
_COMMAND: Final = re.compile(
    r"(?m)^[ \t]*(Exec(?:Condition|Start|Stop)\w*)[ \t]*=[ \t]*[-@:+!|]*(?:\S*/)?(\S+)"
)
_HARMLESS: Final = ("chgrp", "chmod", "chown", "kill", "mkdir", "modprobe", "sleep", "test", "true")
_SHELLS: Final = ("bash", "dash", "sh")


def in_unit(listing: str, deployed: bool) -> list[str]:  # noqa: FBT001 - called by an expression
    """Return the settings in the output of `systemctl cat` that run a command of the user.

    The main file is not the user's if a package or raftfleet (``deployed``) has installed it.
    """
    first, *parts = re.split(r"(?m)^# (/\S+/systemd/\S+[.](?:service|conf))$", listing)
    texts = [
        text
        for path, text in zip(parts[::2], parts[1::2], strict=True)
        if not (path.endswith(".service") and (deployed or path.startswith(_PACKAGED)))
    ]
    commands = _COMMAND.findall("\n".join([first, *texts]))
    servers = {program for name, program in commands if name == "ExecStart"}.difference(_SHELLS)
    return [
        f"`{name}=`"
        for name, program in commands
        if program not in _HARMLESS
        and not (program in servers and name in {"ExecStart", "ExecStop"})
    ]
