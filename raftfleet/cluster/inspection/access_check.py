"""Checks, without changing anything, that the nodes accept the requests that a drill will send.

The check runs first, because during a drill a wrong password would look like an outage.
"""

from __future__ import annotations

import re
from typing import TYPE_CHECKING, Final

from raftfleet.cluster.api.settings import api_settings_of
from raftfleet.cluster.api.tls_detection import uses_tls
from raftfleet.errors import AuthenticationError, RaftfleetError, UnreachableError, UsageError
from raftfleet.systems.protocol import AccessError
from raftfleet.util.threads import parallel_dict

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

    from raftfleet.cluster.control import Control
    from raftfleet.systems.protocol import Access, System
    from raftfleet.transport.protocol import Transport

__all__ = ["check_access", "refusals"]

_TIMEOUT: Final = 15.0
"""Timeout in seconds. The helper process can be slow to start on a busy host."""
_CLIENT_CERTIFICATE: Final = re.compile("ALERT_.*CERTIFICATE|ALERT_UNKNOWN_CA")


def check_access(control: Control, *, writes: bool) -> None:
    """Raise `AuthenticationError` or `UsageError` if any node denies access."""
    errors = refusals(control.system, control.accesses(), writes=writes)
    if errors:
        kind = AuthenticationError if isinstance(errors[0], UnreachableError) else UsageError
        raise kind("\n".join(error.message for error in errors), hint=errors[0].hint)


def refusals(
    system: System, accesses: Mapping[str, tuple[Access, Transport]], *, writes: bool
) -> list[RaftfleetError]:
    """Send test requests to all nodes, and return the errors that show that access is denied.

    If ``writes`` is true, permission to write is checked too. Unresponsive nodes are ignored.
    """
    results = parallel_dict(lambda name: _refusal(system, *accesses[name], writes=writes), accesses)
    return list(_merged({name: error for name, error in results.items() if error is not None}))


def _refusal(
    system: System, at: Access, transport: Transport, *, writes: bool
) -> RaftfleetError | None:
    try:
        system.check_allowed(at, writes=writes, timeout=_TIMEOUT)
    except AccessError as error:
        return _tls_mismatch(system, at, transport, str(error))
    except RaftfleetError as error:
        silent = type(error) is UnreachableError  # the drill reports unreachable hosts
        return None if silent else error
    return None


def _tls_mismatch(
    system: System, at: Access, transport: Transport, reason: str
) -> RaftfleetError | None:
    node, ports = at.node, [port for port in system.ports(at.node) if not port.beside]
    if not ports:
        return None
    port, settings = ports[0], api_settings_of(node, [other.name for other in ports])
    if port.name in settings.tls_ports([port.name]):
        if "CERTIFICATE_VERIFY_FAILED" in reason:
            return AuthenticationError(
                f"{node.name}: its API's TLS certificate is not trusted: {reason}",
                hint="set `api_ca_file` to the certificate of the issuing CA, and `api_server_name` to a name in the certificate",
            )
        if _CLIENT_CERTIFICATE.search(reason):
            return AuthenticationError(
                f"{node.name}: the node requires a valid client certificate: {reason}",
                hint="set `api_cert_file` and `api_key_file` to a client certificate that the node trusts",
            )
        if "WRONG_VERSION_NUMBER" not in reason:
            return None
        text = f"{node.name}: port {port.number} does not use TLS, but `api_scheme` is https"
        return AuthenticationError(text, hint="set `api_scheme: http` in the inventory")
    if "refused" in reason or not uses_tls(system, node, port, transport):
        return None
    return AuthenticationError(
        f"{node.name}: port {port.number} uses TLS, but `api_scheme` is not https",
        hint=f"in the inventory, set `api_scheme: {{{port.name}: https}}`, and set `api_ca_file` to the CA that signed its certificate",
    )


def _merged(errors: Mapping[str, RaftfleetError]) -> Iterable[RaftfleetError]:
    """Merge errors that differ only in the node's name into one error that lists the nodes."""
    nodes: dict[str, list[str]] = {}
    for name, error in errors.items():
        nodes.setdefault(error.message.removeprefix(name), []).append(name)
    for text, names in nodes.items():
        error = errors[names[0]]
        error.message = f"{', '.join(names)}{text}"
        yield error
