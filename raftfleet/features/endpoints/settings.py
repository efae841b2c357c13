"""Parses and validates the inventory variable `raft_endpoints`."""

import re
from collections.abc import Collection, Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Final, NoReturn

from raftfleet.errors import Mark, UsageError, nearest_hint
from raftfleet.inventory.marked import plain
from raftfleet.inventory.settings_reader import SettingsReader
from raftfleet.systems.client import Client, Target
from raftfleet.systems.drivers import client_class
from raftfleet.systems.setting_errors import mark_at
from raftfleet.util.unavailable import Unavailable
from raftfleet.workload.connection import describe_error
from raftfleet.workload.credentials import conceal_passwords, secret_setting_error, without_login
lazy from raftfleet.cluster.api.node_tunnels import NodeTunnels
lazy from raftfleet.systems.protocol import System
lazy from raftfleet.transport.protocol import Transport

__all__ = ["VARIABLE", "Endpoint", "EndpointSettings", "parse_endpoints"]

VARIABLE: Final = "raft_endpoints"
_KEYS: Final = ("address", "options", "client", "via", "timeout", "recovery_timeout", "write_rate")
_NAME: Final = re.compile(r"[A-Za-z][A-Za-z0-9_-]{0,31}")
_EXAMPLE: Final = f'for example `{VARIABLE}: {{app: {{address: "db.example:5000"}}}}`'
_TIMEOUT: Final = 2.0
_WRITE_RATE: Final = 10.0
_LOWEST_RATE: Final = 1
_HIGHEST_RATE: Final = 100


@dataclass(frozen=True, kw_only=True)
class Endpoint:
    """An address through which applications reach the cluster, and the client class that uses it.

    Attributes:
        via: The inventory host through which clients connect, or "" for the controller.
        recovery_timeout: How long a drill waits for the endpoint to work, in seconds. None means
            the cluster's default timeout for waits.
        write_rate: The writes per second of each writer. It sets the resolution of an outage.
        transport: The SSH connection to the host ``via``, which is opened on first use, or the
            tunnels through the nodes' hosts.
        stays_after: For the standard client, a pattern of the error that makes it keep its connection.
        advice: For the standard client, the explanation of a long outage by error pattern.
        assumes: For the standard client, what an application has to do to get the same outage.
        caveats: For the standard client, the advice for each error that is reported as a warning.
        write_only: Whether the client cannot read its writes back.
    """

    target: Target
    client: type[Client]
    via: str = ""
    recovery_timeout: float | None = None
    write_rate: float = _WRITE_RATE
    transport: Transport | NodeTunnels | None = None
    stays_after: str = ""
    advice: Mapping[str, str] = field(default_factory=dict)
    assumes: str = ""
    caveats: Mapping[str, str] = field(default_factory=dict)
    write_only: bool = False

    @property
    def name(self) -> str:
        """The endpoint's name in the inventory and in verdicts."""
        return self.target.name

    @property
    def shown_address(self) -> str:
        """The endpoint's address without credentials, for journals and reports."""
        return without_login(self.target.address)


def parse_endpoints(
    value: object, system: System, hosts: Collection[str], base: Path, mark: Mark | None = None
) -> tuple[Endpoint, ...]:
    """Return the endpoints that a value of `raft_endpoints` defines. No connection is opened.

    ``hosts`` are the names of all inventory hosts. A client's file is relative to the file that
    names it, or else to the directory ``base``. ``mark`` is the position of the variable. Raises
    `UsageError` if a setting is invalid or a client class cannot be loaded.
    """
    if isinstance(value, Unavailable):
        value.fail()
    if value is None:
        return ()
    conceal_passwords(value)
    if not isinstance(value, dict):
        _reject(f"`{VARIABLE}` must map each endpoint's name to its settings", mark, _EXAMPLE)
    return tuple(
        _endpoint(
            EndpointSettings(name, settings, mark_at(value, name) or mark), system, hosts, base
        )
        for name, settings in value.items()
    )


def _reject(message: str, mark: Mark | None, hint: str | None) -> NoReturn:
    raise secret_setting_error(message, mark, hint) from None


class EndpointSettings(SettingsReader):
    """The settings of one endpoint. An invalid value is rejected with its position in the file."""

    def __init__(self, name: object, values: object, mark: Mark | None) -> None:
        if not (isinstance(name, str) and _NAME.fullmatch(name)):
            hint = "use up to 32 letters, digits, hyphens and underscores, beginning with a letter"
            _reject(f"`{VARIABLE}`: {without_login(str(name))!r} is not a valid name", mark, hint)
        self.name, where = str(name), f"endpoint {name}"
        if not isinstance(values, dict):
            _reject(f"{where}: its settings must be a mapping with `address`", mark, _EXAMPLE)
        super().__init__(values, where, mark=mark, label=f"{where}: `{{}}`", secret=True)
        self.allow(_KEYS, "; a client's own settings go under `options`")

    def reject(self, key: str, problem: str, hint: str | None) -> NoReturn:
        """Raise `UsageError` for the value of a key."""
        _reject(f"endpoint {self.name}: {problem}", self.at(key), hint)

    def via(self, hosts: Collection[str]) -> str:
        """Return the inventory host through which the clients connect, or ""."""
        if (via := self.string("via").strip()) and via not in hosts:
            hint = nearest_hint(via, hosts, "add that host to the inventory, or remove `via`")
            self.reject("via", f"`via` names {via}, which is not a host of the inventory", hint)
        return via

    def target(self, address: str) -> Target:
        """Return the target for a client that connects to ``address``."""
        return Target(
            name=self.name,
            address=address,
            options=plain(self.mapping("options", "{user: app}")),
            prefix="raftfleet-",
            timeout=self.duration("timeout", None) or _TIMEOUT,
        )

    def try_out(self, client: type[Client], target: Target) -> None:
        """Let a client's constructor validate the target."""
        try:
            client(target)
        except Exception as error:  # noqa: BLE001 - a user's class can raise anything
            hint = error.hint if isinstance(error, UsageError) else None
            hint = hint or "check the endpoint's `address`, `options` and `client`"
            self.reject("address", describe_error(error, client, target), hint)

    def write_rate(self, default: float = _WRITE_RATE) -> float:
        """Return the writes per second of each writer."""
        bounds = f"from {_LOWEST_RATE} to {_HIGHEST_RATE}"
        hint = f"give the writes per second of each writer, {bounds}"
        rate = self.number("write_rate", hint)
        if rate is not None and not _LOWEST_RATE <= rate <= _HIGHEST_RATE:
            raise self.error("write_rate", f"must be {bounds}, not {rate:g}", hint)
        return rate or default


def _endpoint(
    settings: EndpointSettings, system: System, hosts: Collection[str], base: Path
) -> Endpoint:
    if not (address := settings.string("address").strip()):
        hint = "set it to HOST:PORT or a connection string"
        settings.reject("address", "`address` is missing", hint)
    via, target = settings.via(hosts), settings.target(address)
    return Endpoint(
        target=target,
        client=_client(settings, target, system, base),
        via=via,
        recovery_timeout=settings.duration("recovery_timeout", None),
        write_rate=settings.write_rate(),
    )


def _client(settings: EndpointSettings, target: Target, system: System, base: Path) -> type[Client]:
    """Load an endpoint's client class, and let its constructor validate the target."""
    name, source = settings.string("client").strip(), settings.at("client")
    directory = Path(source.file).parent if source and Path(source.file).is_file() else base
    try:
        client = client_class(name or None, system, directory)
    except UsageError as error:
        settings.reject("client", error.message, error.hint)
    settings.try_out(client, target)
    return client
