"""Selects a drill's messaging clients, and validates their settings in `raft_messaging`."""

import re
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import partial
from pathlib import Path
from typing import Any, Final

from raftfleet.errors import Mark, UsageError, nearest_hint
from raftfleet.inventory.booleans import as_boolean
from raftfleet.inventory.marked import mark_of, plain
from raftfleet.inventory.settings_reader import SettingsReader
from raftfleet.systems.client import Target
from raftfleet.systems.drivers import MissingLibraryError, built_in_drivers, load_messaging_client
from raftfleet.systems.messaging import Guarantees, Listener, MessagingClient
from raftfleet.systems.setting_errors import mark_at
from raftfleet.util.addresses import host_port
from raftfleet.util.reasons import Cause, Reason
from raftfleet.workload.connection import describe_error
from raftfleet.workload.connection_hints import ENDPOINT_SETTINGS, is_rejection
from raftfleet.workload.credentials import conceal_passwords, secret_setting_error
lazy from raftfleet.cluster.api.node_tunnels import NodeTunnels
lazy from raftfleet.drills.declaration import Declaration
lazy from raftfleet.systems.protocol import Node, System
lazy from raftfleet.transport.protocol import Transport

from .events import MessagingOmitted

__all__ = ["Address", "Route", "Selection", "Workload", "select_workloads"]

_NAME: Final = re.compile(r"[A-Za-z][A-Za-z0-9_-]{0,31}")
_EXAMPLE: Final = "for example `raft_messaging: {CLIENT: {partitions: 6}}`; use JSON with `-e`"
_OWN_KEYS: Final = ("client", "port", "rate", "timeout", "recovery_timeout")
"""The settings that raftfleet reads itself. It passes all others to the client class as options."""
_TIMEOUT: Final = 2.0
_HIGHEST_PORT: Final = 0xFFFF


@dataclass(frozen=True)
class Route:
    """How the controller reaches a node's port: directly, or through the SSH ``transport``.

    ``options`` are the client options that this route requires, such as those for TLS. ``variables``
    maps the keys of `ENDPOINT_SETTINGS` to the inventory variables that change this route.
    """

    host: str
    port: int
    transport: Transport | None = None
    options: Mapping[str, object] = field(default_factory=dict)
    variables: Mapping[str, str] = field(default_factory=dict)
    public: str = ""
    """The node's address for clients on other hosts, if ``host`` is valid only on its own host."""
    tunnels: Callable[[Sequence[Node]], NodeTunnels] | None = None
    """Creates the tunnels of a client that connects to all nodes, if it needs any."""


@dataclass(frozen=True)
class Address:
    """The settings of a messaging connection, and the SSH connection that it goes through, if any.

    ``settings`` holds what the user writes to change each connection setting, for error hints.
    """

    target: Target
    transport: Transport | NodeTunnels | None = None
    settings: Mapping[str, str] = field(default_factory=ENDPOINT_SETTINGS.copy)


@dataclass(frozen=True, kw_only=True)
class Workload:
    """A messaging client class, with the settings that a drill uses for it.

    Attributes:
        addresses: The address of each node. If the library finds the leaders by itself, there is one
            entry with the key "", which lists all nodes.
        rate: The number of messages per second of all producers together, or None for the default.
        recovery_timeout: How long a drill waits for delivery to work, in seconds. None means the
            cluster's default timeout for waits.
        optional: Whether the drill skips this client and continues if the client cannot send.
        standard: Whether it runs only as the product's standard client.
    """

    name: str
    client: type[MessagingClient]
    addresses: Mapping[str, Address]
    rate: float | None = None
    recovery_timeout: float | None = None
    optional: bool = False
    standard: bool = False

    def is_skipped_for(self, error: str) -> bool:
        """Return whether this is a standard client without a valid login.

        Any other error can be a defect of the cluster, which must not lead to a pass.
        """
        return self.standard and (is_rejection(error) or "SASL authentication" in error)

    @property
    def timeout(self) -> float:
        """The number of seconds after which the client gives up on one operation."""
        return next(iter(self.addresses.values())).target.timeout

    @property
    def servers(self) -> tuple[str, ...]:
        """The addresses that the client connects to, for journals and reports."""
        return tuple(address.target.address for address in self.addresses.values())

    def unconnected(self, prefix: str = "raftfleet-") -> MessagingClient:
        """Return an instance of the client class, for the methods that need no connection."""
        return self.client(replace(next(iter(self.addresses.values())).target, prefix=prefix))


@dataclass(frozen=True)
class Selection:
    """Which of a product's messaging clients drills run (``workloads``), and which are ``omitted``.

    ``requested`` is true if the user explicitly asked for messaging. The workloads then run even in
    drills that need no writes.
    """

    workloads: tuple[Workload, ...] = ()
    omitted: tuple[MessagingOmitted, ...] = ()
    requested: bool = False
    builders: Mapping[str, Callable[[], Workload]] = field(default_factory=dict, compare=False)

    def runs_in(self, drill: Declaration, system: System) -> bool:
        """Return whether a drill runs the workloads: on request, or in place of direct writes."""
        return drill.writes or self.requested or not (system.writes or drill.why_unverified)

    def without(self, workload: Workload, reason: str, system: System) -> Selection:
        """Return the selection in which a workload is omitted for this reason."""
        omitted = MessagingOmitted(
            workloads=(workload.name,), reason=reason, covered=system.writes_cover
        )
        others = tuple(other for other in self.workloads if other is not workload)
        return replace(self, workloads=others, omitted=(*self.omitted, omitted))

    def workload(self, name: str) -> Workload:
        """Return the workload of the named messaging client, even if drills do not select it.

        Raises `UsageError` if there is no such client, or if it cannot be loaded.
        """
        if name not in self.builders:
            raise UsageError(
                Reason(f"the product has no messaging client named {name}", Cause.INHERENT)
            )
        return self.builders[name]()


def select_workloads(
    system: System,
    nodes: Sequence[Node],
    route: Callable[[Node, int], Route],
    *,
    settings: object = None,
    wanted: object = None,
    everything: bool = False,
    standard: bool = False,
    base: Path = Path(),
) -> Selection:
    """Return the messaging workloads of a cluster, without connecting to it.

    Raises `UsageError` if a setting is invalid, or if a required client cannot be loaded.

    Args:
        system: The product's adapter, which declares its messaging clients.
        nodes: The cluster's nodes.
        route: Returns how the controller reaches a port of a node.
        settings: The value of the variable `raft_messaging`.
        wanted: The value of `raft_messaging_clients`: a boolean, client names, or None if unset.
        everything: Whether to also select, as optional, the clients that are off by default.
        standard: Whether `raft_standard_client` is set. Without key-value writes, the product's
            default messaging client is its standard client.
        base: The directory of a client's file, unless the file that names the client is known.
    """
    clients = _clients(system, settings, base)
    if everything and not clients:
        return Selection()
    names = _chosen(system, clients, wanted)
    optional = [name for name in clients if everything and wanted is None and name not in names]
    workloads, omitted = [], []
    for name in (*names, *optional):
        is_default = wanted is None and name in names and name in system.messaging
        is_standard = standard and is_default and not system.writes
        try:
            workload = clients[name].workload(nodes, route, optional=name in optional)
            workloads.append(replace(workload, standard=is_standard))
        except UsageError as error:
            if isinstance(error, MissingLibraryError):
                is_skipped = is_standard or name in optional
            else:  # a mistake in the user's own settings is an error even for an optional client
                is_skipped = name in optional and not clients[name].overrides
            if not is_skipped:
                raise
            reason = "; ".join(filter(None, (error.message, error.hint)))
            omitted.append(
                MessagingOmitted(
                    workloads=(name,),
                    reason=reason,
                    covered=system.writes_cover,
                    standard=is_standard,
                )
            )
    if unselected := tuple(name for name in clients if name not in (*names, *optional)):
        omitted.append(MessagingOmitted(workloads=unselected, covered=system.writes_cover))
    builders = {n: partial(c.workload, nodes, route, optional=False) for n, c in clients.items()}
    return Selection(tuple(workloads), tuple(omitted), bool(names) and wanted is not None, builders)


def _chosen(system: System, clients: Mapping[str, _Client], wanted: object) -> list[str]:
    """Return the names of the clients that a value of `raft_messaging_clients` selects."""
    if wanted is None:
        return [name for name, client in clients.items() if client.listener.default]
    everything = wanted == "all" or as_boolean(wanted)
    if everything is False or wanted == []:
        return []
    if not clients:
        raise UsageError(
            f"messaging was requested, but {system.name} has no messaging client",
            hint="leave out `--messaging` and `raft_messaging_clients`, or see docs/guides/messaging.md",
        )
    if everything:
        return list(clients)
    given = wanted if isinstance(wanted, list | tuple) else str(wanted).split(",")
    names = list(dict.fromkeys(str(name).strip() for name in given))
    for name in names:
        if name not in clients:
            raise UsageError(
                f"{system.name} has no messaging client named {name!r}",
                hint=nearest_hint(name, clients, f"its clients are {', '.join(clients)}"),
            )
    return names


def _clients(system: System, settings: object, base: Path) -> dict[str, _Client]:
    """Return the clients that the product declares, and those that `raft_messaging` adds."""
    conceal_passwords(settings)
    given = {} if settings is None else settings
    if not isinstance(given, dict):
        problem = "`raft_messaging` must map the name of each messaging client to its settings"
        raise secret_setting_error(problem, mark_of(settings), _EXAMPLE)
    clients = {name: _Client(name, listener, base) for name, listener in system.messaging.items()}
    for name, overrides in given.items():
        mark = mark_at(given, name)
        if not isinstance(overrides, dict):
            problem = f"`raft_messaging`: the settings of {name} must be a mapping"
            raise secret_setting_error(problem, mark, _EXAMPLE)
        if name in clients:
            clients[name] = replace(clients[name], overrides=overrides, mark=mark)
        elif "port" in overrides and _NAME.fullmatch(str(name)):
            listener: Listener[Node] = Listener(port=lambda _: 0, default=True)
            clients[str(name)] = _Client(str(name), listener, base, overrides, mark)
        elif name not in built_in_drivers(
            messaging=True
        ):  # those settings can be meant for another cluster
            problem = f"`raft_messaging`: {system.name} has no messaging client named {name!r}"
            hint = (
                "to add a client, set its `port` and `client`, and name it with letters and digits"
            )
            raise secret_setting_error(problem, mark, nearest_hint(str(name), clients, hint))
    return clients


@dataclass(frozen=True)
class _Client:
    """A product's messaging client, with the user's settings for it from `raft_messaging`."""

    name: str
    listener: Listener[Node]
    base: Path
    overrides: Mapping[str, Any] = field(default_factory=dict)
    mark: Mark | None = None

    def workload(
        self, nodes: Sequence[Node], route: Callable[[Node, int], Route], *, optional: bool
    ) -> Workload:
        client, everyone = self._load(), nodes
        if not (nodes := list(filter(self.listener.accepts, nodes))):
            raise self._error("no node accepts its connections", "check the roles of the nodes")
        settings = self._settings(nodes[0], everyone)
        routes = {node.name: route(node, self._port(node)) for node in nodes}
        addresses = {
            node.name: self._address(routes[node.name], self._settings(node, everyone))
            for node in nodes
        }
        if client.routes_to_leader:
            # Such a library connects to the addresses that the nodes advertise.
            servers = (host_port(each.public or each.host, each.port) for each in routes.values())
            tunnels = next((each.tunnels(nodes) for each in routes.values() if each.tunnels), None)
            first = addresses[nodes[0].name]
            target = replace(first.target, address=",".join(servers))
            addresses = {"": Address(target, tunnels, first.settings)}
        for address in addresses.values():
            self._try_out(client, address.target)
        return Workload(
            name=self.name,
            client=client,
            addresses=addresses,
            rate=self._rate(settings.get("rate")),
            recovery_timeout=self._reader(settings).duration("recovery_timeout", None),
            optional=optional,
        )

    def _error(self, problem: str, hint: str | None) -> UsageError:
        return secret_setting_error(f"messaging client {self.name}: {problem}", self.mark, hint)

    def _load(self) -> type[MessagingClient]:
        name, directory = self.listener.client or self.name, self.listener.directory
        if self.overrides.get("client"):
            name, mark = str(self.overrides["client"]), mark_at(self.overrides, "client")
            directory = Path(mark.file).parent if mark and Path(mark.file).is_file() else self.base
        try:
            return load_messaging_client(name, directory)
        except MissingLibraryError:
            raise
        except UsageError as error:
            raise self._error(error.message, error.hint) from None

    def _settings(self, node: Node, nodes: Sequence[Node]) -> dict[str, Any]:
        settings = dict(self.listener.options(node, nodes))
        for name, value in plain(self.overrides).items():
            are_mappings = isinstance(value, dict) and isinstance(settings.get(name), dict)
            settings[name] = settings[name] | value if are_mappings else value
        conceal_passwords(settings)
        return settings

    def _port(self, node: Node) -> int:
        if (port := self.overrides.get("port")) is None and "port" not in self.overrides:
            return self.listener.port(node)
        if not (str(port).isdecimal() and 0 < int(str(port)) <= _HIGHEST_PORT):
            raise self._error(f"`port` is {port!r}", f"use a number from 1 to {_HIGHEST_PORT}")
        return int(str(port))

    def _address(self, route: Route, settings: Mapping[str, Any]) -> Address:
        options = {key: value for key, value in settings.items() if key not in _OWN_KEYS}
        target = Target(
            name=self.name,
            address=host_port(route.host, route.port),
            options={**route.options, **options},
            prefix="raftfleet-",
            timeout=self._reader(settings).duration("timeout", None) or _TIMEOUT,
        )
        return Address(target, route.transport, self._setting_names(route))

    def _setting_names(self, route: Route) -> dict[str, str]:
        """Return what the user writes to change each connection setting of this client."""
        prefix = f"raft_messaging.{self.name}."
        names = {key: text.replace("options.", prefix) for key, text in ENDPOINT_SETTINGS.items()}
        names |= {"port": f"{prefix}port", "tunnel": "raft_client_via: ssh"}
        variables = {**route.variables, **self.listener.variables}
        return names | {
            key: variable
            for key, variable in variables.items()
            if key.removesuffix("_on").removesuffix("_off") not in self.overrides
        }

    def _reader(self, settings: Mapping[str, Any]) -> SettingsReader:
        where = f"messaging client {self.name}"
        return SettingsReader(
            settings, where, mark=self.mark, label=f"{where}: `{{}}`", secret=True
        )

    def _rate(self, value: object) -> float | None:
        if value is None:
            return None
        if not re.fullmatch(r"\d+(\.\d+)?", str(value)) or not float(str(value)):
            problem = f"`rate` must be a positive number, not {value!r}"
            raise self._error(problem, "set it to the total number of messages per second")
        return float(str(value))

    def _try_out(self, client: type[MessagingClient], target: Target) -> None:
        """Let a client class validate its options, and call its methods that need no connection."""
        try:
            instance = client(target)
            guarantees, partitions = instance.guarantees(), instance.partitions()
        except Exception as error:  # noqa: BLE001 - a user's class can raise anything
            hint = error.hint if isinstance(error, UsageError) else None
            problem = describe_error(error, client, target).removeprefix(f"endpoint {self.name}: ")
            raise self._error(problem, hint or "check its settings in `raft_messaging`") from None
        hint = f"fix the class {client.__name__}; docs/extending/write-a-workload.md describes its methods"
        if not isinstance(guarantees, Guarantees):
            raise self._error("`guarantees` did not return a `Guarantees` object", hint)
        is_list = isinstance(partitions, list | tuple)
        if not (is_list and partitions and all(isinstance(name, str) for name in partitions)):
            raise self._error("`partitions` did not return a list of one or more names", hint)
