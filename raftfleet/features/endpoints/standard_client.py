"""Derives the endpoint of a product's standard client from the nodes and `raft_standard_client`."""

from collections import defaultdict
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Final

import msgspec

from raftfleet.cluster.api.client_address import client_server, clients_use_ssh
from raftfleet.cluster.api.settings import ApiSettings, api_settings_of, certified_name, tls_context
from raftfleet.products import product_module
from raftfleet.systems.client import Client, StandardSettings
from raftfleet.systems.drivers import MissingLibraryError, load_client
from raftfleet.util.addresses import host_port, is_loopback
from raftfleet.util.record import Record
from raftfleet.workload.credentials import conceal_passwords
lazy from raftfleet.cluster.api.node_tunnels import NodeTunnels
lazy from raftfleet.project.fleet import Fleet
lazy from raftfleet.systems.protocol import Node

from .settings import Endpoint, EndpointSettings

__all__ = ["Declared", "StandardClient"]

_VARIABLE: Final = "raft_standard_client"
_WRITE_RATE: Final = 5.0
_WRITES_PER_LIMIT: Final = 5


class Declared(Record, frozen=True):
    """The section `standard_client` of a product's `product.yml`.

    Attributes:
        port: The name of the port to which the client connects.
        redirects_to: The name of the nodes' port to which the first port sends the client.
        hosts: The variable that lists the hosts of that port, if they are not the nodes.
        address: A format string with ``servers`` and the nodes' variables.
        options: The variable that holds each option of the driver.
        login: An example of the options that the user has to set, if raftfleet itself does not use
            the port. Such a port does not have the TLS settings of the API either.
        class_name: The class in the product's `standard_client.py`, if it is not the driver.
        publishes: The messaging client whose nodes and options it uses, if it only publishes messages.
        uses_any_node: Whether each node in the client's list serves it. The return of a stopped node
            then hides nothing, and a drill does not delay it.
        stays_after: A pattern of the error after which the library is known to keep its connection.
        advice: The explanation of a long outage, by a pattern of the client's usual error.
        assumes: What an application has to do, beyond its library's defaults, to get the same outage.
        caveats: The advice for the application, by each error that shows that the client needed
            more than its library's own failover.
    """

    port: str
    redirects_to: str = ""
    hosts: str = ""
    address: str = "{servers}"
    options: Mapping[str, str] = {}
    login: str = ""
    class_name: str = ""
    publishes: str = ""
    uses_any_node: bool = False
    stays_after: str = ""
    advice: Mapping[str, str] = {}
    assumes: str = ""
    caveats: Mapping[str, str] = {}


class StandardClient:
    """The standard client of one cluster. The constructor raises `UsageError` for invalid settings.

    ``with_transport`` adds the SSH connection to an endpoint that has `via`. ``tunnels`` returns
    the tunnels through the hosts of nodes.
    """

    def __init__(
        self,
        declared: Declared,
        settings: EndpointSettings,
        fleet: Fleet,
        with_transport: Callable[[Endpoint], Endpoint],
        tunnels: Callable[[Sequence[Node]], NodeTunnels],
    ) -> None:
        conceal_passwords(settings.given)
        if settings.string("client"):
            hint = "define an endpoint with that client in `raft_endpoints`"
            settings.reject("client", f"`{_VARIABLE}` cannot have another `client`", hint)
        self.name, self.declared = settings.name, declared
        self._fleet, self._with_transport, self._tunnels = fleet, with_transport, tunnels
        self._listener = fleet.system.messaging.get(declared.publishes)
        self._via = settings.via(fleet.inventory.hosts)
        self._given = settings.target(settings.string("address").strip())
        self._recovery_timeout = settings.duration("recovery_timeout", None)
        self._write_rate = settings.write_rate(0.0)
        if settings.given and self.serving(fleet.nodes) and not self._missing_library():
            settings.try_out(self._class(), self.endpoint(fleet.nodes).target)

    def serving(self, nodes: Sequence[Node]) -> list[Node]:
        """Return those of these nodes that accept the client."""
        return [node for node in nodes if not self._listener or self._listener.accepts(node)]

    def obstacle(self, nodes: Sequence[Node]) -> str:
        """Return what the user has to add before the client can run, or "". No host is contacted."""
        if not (nodes := self.serving(nodes)):
            return f"no node has the port `{self.declared.port}`"
        return "; ".join(filter(None, [self._missing_library(), *self._missing_settings(nodes)]))

    def is_configured(self, nodes: Sequence[Node]) -> bool:
        """Return whether the client has every setting that it needs, such as its login."""
        nodes = self.serving(nodes)
        return bool(nodes) and not any(self._missing_settings(nodes))

    def _missing_library(self) -> str:
        try:
            self._class()
        except MissingLibraryError as error:
            return f"its library is missing: {error.hint}"
        return ""

    def _missing_settings(self, nodes: Sequence[Node]) -> Iterator[str]:
        given, apis = self._given, [self._api(node) for node in nodes]
        if given.address:
            return
        if self.declared.login and "user" not in given.options:
            yield f"it needs a login: set `{_VARIABLE}: {{options: {self.declared.login}}}`"
        needs_certificate = any(api.asks_on_host and self._uses_tls(api) for api in apis)
        if needs_certificate and "cert_file" not in given.options:
            yield "it needs a client certificate: set `api_cert_file` and `api_key_file`"
        machines = {node.identity.machine for node in nodes}
        # A loopback address leads to the nodes only on their own host.
        is_on_host = len(machines) == 1 and (
            machines == {"local"} or any(map(clients_use_ssh, nodes))
        )
        is_unreachable = not is_on_host and any(is_loopback(self.server(n)[0]) for n in nodes)
        is_ambiguous = len({*map(self.server, nodes)}) < len(machines)
        if not self._via and (is_unreachable or is_ambiguous):
            yield f"it needs a host that reaches all nodes: set `{_VARIABLE}: {{via: HOST}}`"

    def endpoint(
        self, nodes: Sequence[Node], leader: str = "", max_outage: float | None = None
    ) -> Endpoint:
        """Return the client's endpoint. It starts on the ``leader``, which most faults target."""
        nodes = self.serving(nodes)
        declared, first = self.declared, min(nodes, key=lambda node: node.name != leader)
        variables, servers = first.variables, [self.server(node) for node in nodes]
        if isinstance(hosts := variables.get(declared.hosts), list | tuple) and hosts:
            servers = [(str(host), self.server(first)[1]) for host in hosts]
        listed = ",".join(host_port(*server) for server in servers)
        address = declared.address.format_map(defaultdict(str, variables, servers=listed))
        options = {key: variables[v] for key, v in declared.options.items() if variables.get(v)}
        if self._listener:
            options.update(self._listener.options(first, nodes))
        target = replace(
            self._given,
            address=self._given.address or address,
            options={**options, **self._given.options},
            standard=self._from_nodes(nodes, first),
        )
        rate = max(_WRITE_RATE, _WRITES_PER_LIMIT / max_outage if max_outage else 0)
        endpoint = Endpoint(
            target=target,
            client=self._class(),
            via=self._via,
            recovery_timeout=self._recovery_timeout,
            write_rate=self._write_rate or rate,
            stays_after=declared.stays_after,
            advice=declared.advice,
            assumes=declared.assumes,
            caveats=declared.caveats,
            write_only=bool(self._listener),
        )
        if not (self._via or self._given.address) and any(map(clients_use_ssh, nodes)):
            return replace(endpoint, transport=self._tunnels(nodes))
        return self._with_transport(endpoint)

    def _from_nodes(self, nodes: Sequence[Node], first: Node) -> StandardSettings:
        if not self._uses_tls(api := self._api(first)):
            return StandardSettings(first=self.server(first))
        trusted = "".join(self._api(node).ca for node in nodes)
        return StandardSettings(
            first=self.server(first),
            tls=tls_context(first, msgspec.structs.replace(api, ca=trusted)),
            server_names={self.server(n)[0]: certified_name(n, self._api(n)) for n in nodes},
        )

    def _class(self) -> type[Client]:
        system = self._fleet.system
        if system.driver:
            client = load_client(system.driver, self._fleet.system_folders[0])
        if self.declared.class_name:
            module = product_module(system.name, "standard_client")
            client = getattr(module, self.declared.class_name)
        return client

    def _ports(self, node: Node) -> dict[str, int]:
        return {port.name: port.number for port in self._fleet.system.ports(node)}

    def _api(self, node: Node) -> ApiSettings:
        return api_settings_of(node, self._ports(node))

    def _uses_tls(self, api: ApiSettings) -> bool:
        has_own_settings = self.declared.login or self._listener
        return not has_own_settings and bool(api.tls_ports([self.declared.port]))

    def server(self, node: Node) -> tuple[str, int]:
        """Return the host and the port at which the client reaches a node."""
        return client_server(self._fleet.system, node, self.declared.port)
