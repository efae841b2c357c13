"""Reads the systemd units that run proxies, including the units that are stopped."""

import posixpath
import re
import shlex
from collections.abc import Collection, Iterable, Iterator, Sequence
from contextlib import suppress

from raftfleet.cluster.hosts.host_shell import plain
lazy from raftfleet.transport import Transport

from .host_commands import decoded, read_files, run
from .listeners import ConfigError, Service

__all__ = ["read_units"]


def read_units(
    transport: Transport, programs: Collection[str], running: Collection[Service]
) -> Iterator[Service]:
    """Yield each of ``running`` that is the main process of a unit, and each stopped unit of ``programs``."""
    pids = (pid for service in running for pid in service.pids)
    reply = run(transport, "units", "|".join(programs), *map(str, pids), script="proxy_units.sh")
    for boot, _, encoded in (line.partition(" ") for line in reply.all("unit")):
        lines = [line.partition("=")[::2] for line in plain(decoded(encoded)).splitlines()]
        unit = dict(lines)
        if "ActiveState" not in unit:
            continue
        is_resource = "pacemaker" in reply or "pacemaker" in unit.get("DropInPaths", "")
        starter = "Pacemaker" if is_resource and boot != "yes" else unit.get("TriggeredBy", "")
        own = [s for s in running if int(unit.get("MainPID") or 0) in s.pids]
        if own:
            state, arguments = "running", own[0].arguments
        elif unit["ActiveState"] in {"failed", "inactive"} or unit["SubState"] == "auto-restart":
            state = "stopped" if unit["ActiveState"] == "inactive" else "failed"
            arguments = (*_arguments(transport, lines),)
        else:
            continue
        if own or (arguments and posixpath.basename(arguments[0]) in programs):
            yield Service(
                arguments,
                own[0].pids if own else (),
                state,
                unit["Id"],
                "" if boot == "yes" else unit.get("UnitFileState") or "not enabled",
                starter,
            )


def _arguments(transport: Transport, properties: Sequence[tuple[str, str]]) -> Iterator[str]:
    """Yield the command line with which a unit would start, with its variables expanded."""
    variables: dict[str, str] = {}
    for name, value in properties:
        if name == "Environment":
            variables = _assignments([value]) | variables
        elif name == "EnvironmentFiles" and value:
            with suppress(ConfigError):
                for _, text in read_files(transport, "self", value.rpartition(" (")[0]):
                    variables |= _assignments(text.splitlines())
    command = re.search(r"argv\[\]=(.*?) ; ", dict(properties).get("ExecStart", ""))
    expanded = re.sub(
        r"\$\{?(\w+)\}?", lambda m: variables.get(m[1], ""), command[1] if command else ""
    )
    yield from expanded.split()


def _assignments(lines: Iterable[str]) -> dict[str, str]:
    words = []
    for line in lines:
        with suppress(ValueError):  # an unbalanced quote
            words += shlex.split(line, comments=True)
    return dict(word.partition("=")[::2] for word in words)
