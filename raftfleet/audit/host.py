"""Reads facts from a node's host: its supervisor, disks, files and certificates."""

import re
from base64 import b64decode
from collections.abc import Sequence
from typing import Any, Final

from raftfleet.cluster.hosts.host_shell import (
    HostShell,
    Reply,
    host_script,
    is_number,
    number,
    plain,
)
from raftfleet.cluster.inspection.hidden_processes import HIDDEN_NODE
from raftfleet.cluster.supervisors import ExternalContainer, ExternalPod, unit_of
from raftfleet.domain.audit import Gap
from raftfleet.systems.facts.boot import BootScripts, find_call, start_pattern
from raftfleet.systems.facts.unknown import ROOT, UnknownFactError
from raftfleet.systems.queries import Response
from raftfleet.util.addresses import host_port
from raftfleet.util.clock import SystemClock

from .volatile import volatile_data

__all__ = [
    "HOST_FACTS",
    "is_in_container",
    "read_host",
    "read_paths",
    "read_pems",
    "run_command",
    "supervisor_kind",
]

_BOOT_FACTS: Final = ("starts_at_boot", "boot_state", "boot_unit")
_RESTART_FACTS: Final = (
    "service",
    "restarts",
    "restart_policy",
    "restart_delay",
    "start_errors",
    "needs_reload",
)
_PROCESS_FACTS: Final = ("running", "replaced_binary", "open_files")
HOST_FACTS: Final = (
    "host_id",
    "machine_id",
    "has_own_resolver",
    "user",
    "disks",
    "volatile_data",
    "clock_offset",
    "boot_scripts",
    *_BOOT_FACTS,
    *_RESTART_FACTS,
    *_PROCESS_FACTS,
)
"""The facts that `read_host` returns."""
_RESTARTS_AFTER_FAILURE: Final = ("always", "on-failure", "unless-stopped", "Always", "OnFailure")
_RESTARTS_AFTER_SIGNAL: Final = ("on-abnormal", "on-abort")
_ONLY_BINARY: Final = re.compile(r"""["]\$binary" ((?:[\w@%+=:,./ -]|'[^']*')+)""")
"""A command that needs no shell, because it only passes literal arguments to the node's binary."""
_TIMED_OUT: Final = (124, 137)
_FLAGS: Final = {
    "exists": "e",
    "directory": "d",
    "readable": "r",
    "writable": "w",
    "executable": "x",
    "changed": "c",
}


def supervisor_kind(shell: HostShell) -> str:
    """Return what runs a node: "systemd", "container", "pod", "commands" or "none"."""
    supervisor = shell.supervisor
    if supervisor and unit_of(supervisor):
        return "systemd"
    if isinstance(supervisor, ExternalPod):
        return "pod"
    if isinstance(supervisor, ExternalContainer):
        return "container"
    return "commands" if supervisor and supervisor.externally_managed else "none"


def read_host(
    shell: HostShell, directories: Sequence[str], timeout: float, *, responds: bool
) -> dict[str, Any]:
    """Return the `HOST_FACTS` of a node. An unknown fact has an `UnknownFactError` as its value.

    A node that ``responds`` to status requests is running, even if its process is not visible.
    """
    code = host_script("audit_boot_scripts.sh")
    reply = shell.ask("audit_host.sh", *directories, timeout=timeout, boot_code=code)
    scripts: dict[str, list[str]] = {}
    for line in b64decode(reply.last("boot_scripts")).decode("utf-8", "replace").splitlines():
        path, _, text = line.partition(":")
        scripts.setdefault(plain(path), []).append(plain(text))
    unread = scripts.pop("unreadable", None)
    hidden = _hidden(unread[0], None) if unread else None
    return {
        "host_id": reply.last("machine"),
        "machine_id": plain(reply.last("machine_id"))[:16],
        "has_own_resolver": "own_resolver" in reply,
        "user": plain(reply.last("user")),
        "disks": _disks(reply, directories),
        "volatile_data": volatile_data(reply, directories),
        "clock_offset": _clock_offset(reply),
        "boot_scripts": hidden or scripts,
        **_boot_facts(reply, scripts, hidden),
        **_restart_facts(reply, in_container=is_in_container(shell)),
        **_process_facts(reply, responds=responds),
    }


def _clock_offset(reply: Reply) -> dict[str, float] | UnknownFactError:
    """Return the bounds of the seconds by which the host's clock is ahead of the controller's."""
    if not is_number(reply.last("time")):
        return UnknownFactError("cannot parse the output of `date`")
    clock = SystemClock()
    host_time = number(reply.last("time")) - (clock.wall() - clock.monotonic())
    return {"min": round(host_time - reply.received, 3), "max": round(host_time - reply.sent, 3)}


def _boot_facts(
    reply: Reply, scripts: BootScripts, hidden: UnknownFactError | None
) -> dict[str, Any]:
    if "starts_at_boot" not in reply:
        return dict.fromkeys(_BOOT_FACTS, UnknownFactError("what starts the node is unknown"))
    state, unit = plain(reply.last("boot_state")), plain(reply.last("boot_unit"))
    starts: bool | UnknownFactError = reply.last("starts_at_boot") == "yes"
    names = plain(reply.last("boot_names") or unit or reply.last("service")).split()
    if not starts and state not in {"masked", "not-found", "no unit or container"}:
        if call := find_call(scripts, start_pattern(names)):
            doubt = f"{call.source} can start the node at boot, depending on a condition"
            starts = call.certain or UnknownFactError(doubt, gap=Gap.OUT_OF_SCOPE)
        else:
            starts = hidden or False
    return {"starts_at_boot": starts, "boot_state": state, "boot_unit": unit}


def _restart_facts(reply: Reply, *, in_container: bool) -> dict[str, Any]:
    if "service" not in reply:
        unknown = UnknownFactError("the node's supervisor does not report how it restarts the node")
        return dict.fromkeys(_RESTART_FACTS, unknown)
    policy = plain(reply.last("restart"))
    # The client of a container engine turns the signal into the exit status 137.
    sufficient = _RESTARTS_AFTER_FAILURE + (() if in_container else _RESTARTS_AFTER_SIGNAL)
    restarts = re.split("[= ]", policy)[-1] in sufficient
    killed = {"137"} if in_container else {"KILL", "SIGKILL"}
    for setting, *statuses in map(str.split, reply.all("restart_prevented")):
        if restarts and (prevented := killed & {*statuses}):
            restarts, policy = False, f"{setting}={min(prevented)}"
    errors = [plain(error) for error in reply.all("start_error")]
    hidden = plain(reply.last("start_hidden"))
    return {
        "service": plain(reply.last("service")),
        "restarts": restarts,
        "restart_policy": policy,
        "restart_delay": _restart_delay(reply),
        "start_errors": _hidden(hidden, errors) if hidden else errors,
        "needs_reload": reply.last("needs_reload") == "yes",
    }


def _restart_delay(reply: Reply) -> float | UnknownFactError:
    delay = reply.last("restart_delay", "0")  # only systemd has a delay
    return float(delay) if is_number(delay) else UnknownFactError("cannot parse RestartSec=")


def _process_facts(reply: Reply, *, responds: bool) -> dict[str, Any]:
    if "open_files" not in reply:
        process = reply.last("running")
        if process and "hidepid" in reply:
            unknown = UnknownFactError(HIDDEN_NODE, ROOT)
        elif process:
            unknown = UnknownFactError("the login user cannot inspect the node's process", ROOT)
        elif responds:
            unknown = UnknownFactError("the node's supervisor does not report its process")
        else:
            unknown = UnknownFactError("the node is not running")
        running = responds or (unknown if process == "hidden" else process == "yes")
        return {**dict.fromkeys(_PROCESS_FACTS, unknown), "running": running}
    binary, deleted, _ = plain(reply.last("binary")).partition(" (deleted)")
    used, _, limit = reply.last("open_files").partition(" ")
    return {
        "running": True,
        "replaced_binary": binary if deleted else "",
        "open_files": {"used": int(used), "limit": int(number(limit))}
        if used.isdecimal() and (limit.isdecimal() or limit == "unlimited")
        else UnknownFactError("cannot read the limit of open files"),
    }


def _disks(reply: Reply, directories: Sequence[str]) -> list[dict[str, Any]] | UnknownFactError:
    disks = []
    for path, line in zip(directories, reply.all("disk"), strict=True):
        try:
            place, at_boot, *counts, kind, device, mount = plain(line).split(maxsplit=8)
            size, free, inodes, free_inodes = (
                0 if count == "-" else int(count) for count in counts
            )
        except ValueError:
            return UnknownFactError(f"`df` cannot read the file system of {path}", ROOT)
        if place == "unknown":
            return UnknownFactError(f"the host path of the pod's directory {path} is unknown")
        disk = {"path": path, "mount": mount, "type": kind, "device": device, "place": place}
        usage = {"size": size, "free": free, "inodes": inodes, "free_inodes": free_inodes}
        disks.append({**disk, **usage, "mounted_at_boot": at_boot})
    return disks or UnknownFactError("the data directory is unknown")


def _hidden(path: str, partial: list[Any] | None) -> UnknownFactError:
    return UnknownFactError(f"the login user cannot inspect {path}", ROOT, partial)


def is_in_container(shell: HostShell) -> bool:
    """Return whether a node runs in a container or a pod."""
    variables = shell.supervisor.variables if shell.supervisor else {}
    return "container" in variables or "manifest" in variables


def read_paths(shell: HostShell, paths: Sequence[str], timeout: float) -> list[dict[str, Any]]:
    """Describe files and directories as the node's user sees them."""
    if not paths:
        return []
    reply, described, hidden = shell.ask("audit_paths.sh", *paths, timeout=timeout), [], []
    for path, line in zip(paths, reply.all("path"), strict=True):
        flags, size = line.split()
        if flags == "?":
            hidden.append(path)
            continue
        properties = {name: letter in flags for name, letter in _FLAGS.items()}
        described.append({"path": path, "size": int(size), **properties})
    if hidden:
        raise _hidden(hidden[0], described)
    return described


def run_command(
    shell: HostShell,
    command: str,
    *,
    as_node: bool,
    timeout: float,
    in_container: bool = False,
    binary: str = "",
    programs: Sequence[str] = (),
    runs: Sequence[str] = (),
) -> Response:
    """Run a fact's shell command on a node's host. The response's status is the exit status.

    The command is refused unless ``binary`` is one of the product's ``programs``, and only root and
    the executing user can change it and the code in ``runs``.
    """
    is_inside = (as_node or in_container) and is_in_container(shell)
    if is_inside and isinstance(shell.supervisor, ExternalPod):
        raise UnknownFactError("the node's programs are inside a pod")
    direct = is_inside and binary and _ONLY_BINARY.fullmatch(command.strip())
    by_node, seconds = "yes" if as_node else "", max(1, int(timeout) - 1)
    names = "|".join(program.split()[0].replace(".", "[.]") for program in programs)
    reply = shell.ask(
        "audit_command.sh",
        *runs,
        timeout=timeout,
        guard=host_script("audit_guard.sh"),
        fact_code=command,
        fact_binary=binary,
        binary_names=f"({names})([-_.]v?[0-9].*)?",
        by_node=by_node,
        seconds=seconds,
        in_container="yes" if is_inside else "",
        in_unit="yes" if as_node or in_container else "",
        direct=direct[1] if direct else "",
    )
    if "untrusted" in reply:
        raise UnknownFactError(plain(reply.last("untrusted")))
    if "denied" in reply:
        user = plain(reply.last("denied"))
        raise UnknownFactError(f"the login user cannot run a command as {user}", ROOT)
    if (status := int(reply.last("status"))) in _TIMED_OUT:
        raise UnknownFactError(f"a command did not finish within {seconds} s", timed_out=True)
    text = plain(b64decode(reply.last("output")).decode("utf-8", "replace"))
    return Response(text, status, reply.sent, reply.received)


def read_pems(
    shell: HostShell, sources: Sequence[Any], timeout: float
) -> tuple[dict[str, bytes], list[tuple[str, str]]]:
    """Return the certificates by source, and the reason and the missing privilege of each failure."""
    requests = dict(_certificate_request(shell, source) for source in sources)
    reply = shell.ask("audit_certificates.sh", *requests.values(), timeout=timeout)
    results = [line for line in reply.text.splitlines() if line.startswith(("pem", "failed"))]
    pems, failures = {}, []
    for source, line in zip(requests, results, strict=True):
        key, _, value = line.partition(" ")
        if line == "failed denied":
            failures.append((f"the login user cannot read {source}", ROOT))
        elif key == "failed":
            failures.append((f"cannot read the certificate of {source}: {value}", ""))
        else:
            pems[source] = b64decode(value)
    return pems, failures


def _certificate_request(shell: HostShell, source: Any) -> tuple[str, str]:
    """Return the name of a source in reports, and its argument for `audit_certificates.sh`."""
    if isinstance(source, str) and not source.isdecimal():
        return source, f"file {source}"
    port = source if isinstance(source, dict) else {"port": source}
    address = str(port.get("address") or shell.node.identity.address)
    server = host_port(address, port["port"])
    return f"port {port['port']}", f"port {server} {port.get('starttls') or ''}"
