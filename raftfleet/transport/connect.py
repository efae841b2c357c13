"""Open SSH connections, with throttling, retries and errors that explain the failure."""

from __future__ import annotations

import contextlib
import random
import socket
import threading
import time
from typing import TYPE_CHECKING

import paramiko

from raftfleet.clock import Deadline, SystemClock
from raftfleet.errors import AuthenticationError, HostKeyError, UnreachableError
from raftfleet.transport.authentication import Keyring
from raftfleet.transport.host_keys import HostKeyPolicy, KnownHosts, known_as
from raftfleet.transport.route import open_wire
from raftfleet.transport.ssh_config import resolve
from raftfleet.transport.ssh_connection import SshConnection

if TYPE_CHECKING:
    from collections.abc import Iterator

    from raftfleet.transport.options import SshOptions
    from raftfleet.transport.route import Jumps

__all__ = ["connect"]

ATTEMPTS = 3
AT_ONCE = 8  # sshd starts dropping connections at 10 unauthenticated ones (MaxStartups)

_Target = tuple[object, ...]
_gates: dict[_Target, threading.BoundedSemaphore] = {}
_gates_lock = threading.Lock()


def connect(host: str, options: SshOptions, deadline: Deadline, jumps: Jumps = ()) -> SshConnection:
    """Open an SSH connection to a host. The deadline covers all steps, including retries.

    Only network failures are retried, because a rejected key would be rejected again. Raises
    `AuthenticationError`, `HostKeyError` or `UnreachableError`, and `UsageError` if ssh_config is
    invalid or uses an unsupported setting.
    """
    options = resolve(host, options, deadline)
    if options.connect_timeout < deadline.left:
        deadline = Deadline.after(options.connect_timeout, SystemClock())
    try:
        with Keyring(host, options, deadline) as keyring:
            return _try(host, options, keyring, deadline, jumps)
    except UnreachableError as error:
        if options.jump is None or error.message.startswith((f"{host} ", f"{host}:")):
            raise
        raise _jump_failed(host, options.jump.name, error) from error


def _jump_failed(host: str, name: str, error: UnreachableError) -> UnreachableError:
    """Return the error for a host that is unreachable because its jump host failed."""
    prefix = "" if error.message.startswith(f"{name} via ") else f"{name}: "
    hint = error.hint
    if isinstance(error, AuthenticationError):
        hint = (
            f"{hint}. As with ssh, the key and the user of {host} are not used for the jump "
            f"hosts: set theirs in ssh_config (Host {name}), or write user@{name}"
        )
    return type(error)(f"{host} via {prefix}{error.message}", hint=hint)


def _try(
    host: str, options: SshOptions, keyring: Keyring, deadline: Deadline, jumps: Jumps
) -> SshConnection:
    for attempt in range(1, ATTEMPTS + 1):
        try:
            with _gate(host, options, deadline):
                return _attempt(host, options, keyring, deadline, jumps)
        except (paramiko.SSHException, OSError, EOFError) as error:
            # Add jitter so that hosts are not all retried at the same moment.
            pause = random.uniform(0.1, 0.3) * attempt  # noqa: S311 - not a secret
            if attempt == ATTEMPTS or deadline.left <= pause:
                late = deadline.passed or isinstance(error, TimeoutError)
                reason = f"no answer within {deadline.seconds:.3g} s" if late else None
                if late and options.jump is not None and isinstance(error, TimeoutError):
                    reason = f"{reason}: {error}"
                raise _unreachable(host, options, error, reason) from error
            time.sleep(pause)
    raise AssertionError  # pragma: no cover - the last attempt returns or raises


@contextlib.contextmanager
def _gate(host: str, options: SshOptions, deadline: Deadline) -> Iterator[None]:
    """Limit the number of concurrent connection attempts to one address and port."""
    # Behind different jump hosts the same address can belong to different machines.
    target = (options.address, options.port, options.jump, options.proxy_command)
    with _gates_lock:
        gate = _gates.setdefault(target, threading.BoundedSemaphore(AT_ONCE))
    if not gate.acquire(timeout=deadline.left):
        raise UnreachableError(
            f"{host}: {AT_ONCE} other connections to {options.address}:{options.port} "
            "were still being made"
        )
    try:
        yield
    finally:
        gate.release()


def _attempt(
    host: str, options: SshOptions, keyring: Keyring, deadline: Deadline, jumps: Jumps
) -> SshConnection:
    wire = open_wire(host, options, deadline, connect, jumps)
    policy = _policy(host, options)
    try:
        return SshConnection.open(options, wire, policy, keyring, deadline)
    except paramiko.ssh_exception.IncompatiblePeer as error:
        if "host key" not in str(error):
            raise
        raise policy.no_common_type() from error
    except HostKeyError as error:
        if options.jump is None and options.proxy_command is None:
            raise
        more = "Two networks may use one address: HostKeyAlias in ssh_config tells them apart"
        hint = f"{error.hint}. {more}" if error.hint else more
        raise HostKeyError(error.message, hint=hint) from error
    except (paramiko.SSHException, OSError, EOFError) as error:
        # The underlying socket has a more precise reason than paramiko's exception.
        if wire.last_output is not None:
            raise paramiko.SSHException(f"ProxyCommand ended: {wire.last_output}") from error
        if wire.reason not in {None, "the connection was closed"}:
            raise paramiko.SSHException(wire.reason) from error
        raise


def _policy(host: str, options: SshOptions) -> HostKeyPolicy:
    alias = options.host_key_alias
    return HostKeyPolicy(
        host,
        alias or known_as(options.address, options.port),
        KnownHosts(options.known_hosts, options.trusted),
        strict=options.strict,
        address=alias or options.address,
        rules=options.host_key_rules,
    )


def _unreachable(
    host: str, options: SshOptions, error: Exception, reason: str | None
) -> UnreachableError:
    hint = "does the machine run, and sshd on it? ansible_host and ansible_port say where we look"
    if isinstance(error, socket.gaierror):
        reason = f"the name {options.address} is not known"
        hint = f"set ansible_host to its address, or HostName in ssh_config: Host {options.address}"
    elif isinstance(error, OSError) and error.strerror:
        reason = error.strerror.lower()
    if options.proxy_command is not None:
        hint = f"it runs: {options.proxy_command}"
    reason = reason or str(error) or "the connection broke"
    return UnreachableError(f"{host} ({options}) cannot be reached: {reason}", hint=hint)
