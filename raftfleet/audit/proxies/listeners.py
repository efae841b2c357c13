"""The listeners and virtual addresses that the configuration of a proxy defines."""

import ipaddress
from typing import Literal, Protocol

from raftfleet.util.addresses import is_ip_address
from raftfleet.util.record import Record

__all__ = [
    "Backend",
    "ConfigError",
    "Files",
    "HealthCheck",
    "Listener",
    "Server",
    "Service",
    "normalized",
]

Server = tuple[str, int]
"""A host name or IP address, and a TCP port."""


class ConfigError(Exception):
    """A proxy's configuration file is missing or cannot be read."""


class Files(Protocol):
    """Reads files on the host of a proxy, as the proxy's process sees them."""

    def __call__(self, pattern: str) -> list[tuple[str, str]]:
        """Return the path and the text of each file that matches a shell pattern.

        Raises `ConfigError` if a file is not readable.
        """
        ...


class Service(Record, frozen=True):
    """An instance of a proxy on a host.

    Attributes:
        arguments: Its command line.
        pids: Its master and its workers. A stopped instance has none.
        state: `running`, `stopped` or `failed`.
        unit: The systemd unit whose main process it is, or "" if none is known.
        boot_obstacle: The state of a unit that does not start at boot, such as `disabled`, or "".
        starter: What else can start the unit when it is needed, such as Pacemaker, or "".
    """

    arguments: tuple[str, ...] = ()
    pids: tuple[int, ...] = ()
    state: str = "running"
    unit: str = ""
    boot_obstacle: str = ""
    starter: str = ""

    @property
    def is_running(self) -> bool:
        """Whether its process exists."""
        return self.state == "running"


class HealthCheck(Record, frozen=True):
    """How a proxy decides whether one of its servers receives connections.

    Attributes:
        kind: `connect` tests only that the server responds. `http` and `tcp` send a request and
            test its response. `external` is any check whose result the configuration does not show.
        port: The port that the check connects to.
        path: The path of an HTTP request, without its query.
        expects: The patterns that the response's body has to match. They can be confidential.
        rejects: The patterns that it must not match.
        statuses: Which of the HTTP statuses 200 and 503 the check accepts.
    """

    kind: Literal["none", "connect", "http", "tcp", "external"] = "none"
    port: int = 0
    path: str = ""
    expects: str = ""
    rejects: str = ""
    statuses: tuple[int, ...] = (200,)


class Backend(Record, frozen=True):
    """How a listener treats its servers.

    Attributes:
        checks: The name and the health check of each enabled server.
        unused: The servers that get no connections now or after a restart, each with the cause:
            `disabled`, `unloaded` (it is only in the file) or `unsaved` (it is not in the file).
        keeps_sessions: The names of the checked servers whose sessions stay open after they are
            marked down. It is None if the proxy has no such setting.
        idle_timeout: The seconds after which the proxy closes a session without traffic.
        dynamic: The reason why the configuration does not show which servers are used, or "".
        results: The settled result of each server's check: `passes`, `fails` or `unreachable`. It is
            None if the running proxy was not queried.
    """

    name: str = ""
    checks: tuple[tuple[str, HealthCheck], ...] = ()
    unused: tuple[tuple[Server, str], ...] = ()
    keeps_sessions: tuple[str, ...] | None = None
    idle_timeout: float | None = None
    dynamic: str = ""
    results: tuple[tuple[Server, str], ...] | None = None


class Listener(Record, frozen=True):
    """An address on which a proxy accepts connections, and the servers to which it forwards them.

    Attributes:
        address: The bound address, or "" for all addresses of the host.
        port: The TCP port. It is 0 for a virtual IP address, which has no port and no servers.
        read_only: The evidence that the listener selects replicas, or "" if there is none.
        is_guess: Whether that evidence is only the listener's name.
        tls: Whether the proxy requires TLS from its clients.
        originates_tls: Whether the proxy itself opens the TLS connections to its servers.
        database: The database that a client has to request in order to reach these servers.
        is_private: Whether ``address`` is that of a container which is not known to publish the port.
        log: The file in which the proxy logs the errors that it sends to clients, if it is known.
        runs_scripts: Whether keepalived runs a script when it takes or releases the address.
    """

    name: str
    address: str
    port: int = 0
    servers: tuple[Server, ...] = ()
    read_only: str = ""
    is_guess: bool = False
    tls: bool = False
    originates_tls: bool = False
    database: str = ""
    backend: Backend = Backend()
    is_private: bool = False
    log: str = ""
    runs_scripts: bool = False
    service: Service = Service()


def normalized(address: str) -> str:
    """Return a host name or IP address in canonical form. A wildcard address becomes ""."""
    address = address.strip("[]").lower()
    if not is_ip_address(address):
        return "" if address == "*" else address
    parsed = ipaddress.ip_address(address)
    return "" if parsed.is_unspecified else str(parsed)
