"""Reads facts from a node's host: its supervisor, disks, files and certificates."""

from __future__ import annotations

from base64 import b64decode
from typing import TYPE_CHECKING, Any, Final

from raftfleet.cluster.hosts.host_shell import number, plain
from raftfleet.cluster.supervisors import ExternalContainer, ExternalPod, unit_of
from raftfleet.systems.queries import Response

from .unknown import ROOT, UnknownFactError

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from raftfleet.cluster.hosts.host_shell import HostShell, Reply

__all__ = [
    "HOST_FACTS",
    "read_certificates",
    "read_host",
    "read_paths",
    "run_command",
    "supervisor_kind",
]

_RETURN_FACTS: Final = (
    "service",
    "starts_at_boot",
    "boot_state",
    "restarts",
    "restart_policy",
    "restart_delay",
)
HOST_FACTS: Final = ("host_id", "running", "user", "disks", *_RETURN_FACTS)
"""The facts that `read_host` returns."""
_RESTARTS_AFTER_SIGKILL: Final = ("always", "on-failure", "on-abnormal", "on-abort")
_TIMED_OUT: Final = 124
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


def read_host(shell: HostShell, directories: Sequence[str], timeout: float) -> dict[str, Any]:
    """Return the `HOST_FACTS` of a node. An unknown fact has an `UnknownFactError` as its value."""
    reply = shell.ask("audit_host.sh", *directories, timeout=timeout)
    return {
        "host_id": reply.last("machine"),
        "running": "running" in reply,
        "user": plain(reply.last("user")),
        "disks": _disks(reply, directories),
        **_return_facts(reply),
    }


def _return_facts(reply: Reply) -> dict[str, Any]:
    if "unit" not in reply:
        unknown = UnknownFactError("the node's supervisor does not report how it restarts the node")
        return dict.fromkeys(_RETURN_FACTS, unknown)
    return {
        "service": plain(reply.last("unit")),
        "starts_at_boot": "starts_at_boot" in reply,
        "boot_state": plain(reply.last("unit_state")),
        "restarts": reply.last("restart") in _RESTARTS_AFTER_SIGKILL,
        "restart_policy": f"Restart={plain(reply.last('restart'))}",
        "restart_delay": number(reply.last("restart_delay")),
    }


def _disks(reply: Reply, directories: Sequence[str]) -> list[dict[str, Any]] | UnknownFactError:
    disks = []
    for path, line in zip(directories, reply.all("disk"), strict=True):
        try:
            size, free, kind, device, mount = plain(line).split(maxsplit=4)
            sizes = {"size": int(size), "free": int(free)}
        except ValueError:
            return UnknownFactError(f"`df` cannot read the file system of {path}", ROOT)
        disks.append({"path": path, "mount": mount, "type": kind, "device": device, **sizes})
    return disks or UnknownFactError("the data directory is unknown")


def _require_host_paths(shell: HostShell) -> None:
    if isinstance(shell.supervisor, ExternalContainer | ExternalPod):
        raise UnknownFactError("the node's files and programs are inside a container")


def read_paths(shell: HostShell, paths: Sequence[str], timeout: float) -> list[dict[str, Any]]:
    """Describe files and directories as the node's user sees them."""
    if not paths:
        return []
    _require_host_paths(shell)
    reply, described = shell.ask("audit_paths.sh", *paths, timeout=timeout), []
    for path, line in zip(paths, reply.all("path"), strict=True):
        flags, size = line.split()
        if flags == "?":
            raise UnknownFactError(f"the login user cannot inspect {path}", ROOT)
        properties = {name: letter in flags for name, letter in _FLAGS.items()}
        described.append({"path": path, "size": int(size), **properties})
    return described


def run_command(shell: HostShell, command: str, *, as_node: bool, timeout: float) -> Response:
    """Run a rule's shell command on a node's host. The response's status is the exit status."""
    if as_node:
        _require_host_paths(shell)
    by_node, seconds = "yes" if as_node else "", max(1, int(timeout) - 1)
    reply = shell.ask(
        "audit_command.sh", command, timeout=timeout, by_node=by_node, seconds=seconds
    )
    if "denied" in reply:
        user = plain(reply.last("denied"))
        raise UnknownFactError(f"the login user cannot run a command as {user}", ROOT)
    if (status := int(reply.last("status"))) == _TIMED_OUT:
        raise UnknownFactError(f"a command did not finish within {seconds} s")
    text = plain(b64decode(reply.last("output")).decode("utf-8", "replace"))
    return Response(text, status, reply.sent, reply.received)


def read_certificates(
    shell: HostShell, sources: Sequence[Any], timeout: float
) -> list[dict[str, Any]]:
    """Describe the certificates in PEM files, and those that the node serves on TLS ports."""
    if not sources:
        return []
    requests = dict(_certificate_request(shell, source) for source in sources)
    reply = shell.ask("audit_certificates.sh", *requests.values(), timeout=timeout)
    results = [line for line in reply.text.splitlines() if line.startswith(("pem", "failed"))]
    described: list[dict[str, Any]] = []
    for source, line in zip(requests, results, strict=True):
        key, _, value = line.partition(" ")
        if line == "failed denied":
            raise UnknownFactError(f"the login user cannot read {source}", ROOT)
        if key == "failed":
            raise UnknownFactError(f"cannot read the certificate of {source}: {value}")
        described += _certificates(source, b64decode(value))
    return described


def _certificate_request(shell: HostShell, source: Any) -> tuple[str, str]:
    """Return the name of a source in reports, and its argument for `audit_certificates.sh`."""
    if isinstance(source, str) and not source.isdecimal():
        return source, f"file {source}"
    port = source if isinstance(source, dict) else {"port": source}
    address = str(port.get("address") or shell.node.identity.address)
    host = f"[{address}]" if ":" in address else address
    return f"port {port['port']}", f"port {host}:{port['port']} {port.get('starttls') or ''}"


def _certificates(source: str, pem: bytes) -> Iterator[dict[str, Any]]:
    from cryptography import x509  # noqa: PLC0415 - slow to import

    try:
        parsed = x509.load_pem_x509_certificates(pem) if pem.strip() else []
    except ValueError:
        raise UnknownFactError(f"{source} has a malformed certificate") from None
    for certificate in parsed:
        expires = certificate.not_valid_after_utc
        yield {
            "source": source,
            "subject": certificate.subject.rfc4514_string(),
            "expires": int(expires.timestamp()),
            "date": f"{expires:%Y-%m-%d}",
        }
