"""Reads the proxies on the hosts of a cluster's nodes, and on the further hosts that the user names."""

from collections.abc import Callable, Sequence
from functools import cache, partial
from typing import Any

import msgspec

from raftfleet.domain.audit import Gap
from raftfleet.domain.values import Role
from raftfleet.errors import RaftfleetError
from raftfleet.products import product_sections
from raftfleet.systems.facts.unknown import ROOT, UnknownFactError
from raftfleet.util.record import Record
from raftfleet.util.threads import parallel_map
lazy from raftfleet.systems import Node, System
lazy from raftfleet.transport import Transport

from .expressions import internal_error
from .keys import PROXY_FACTS
from .proxies.host_commands import read_files
from .proxies.hosts import ProxyHost, read_proxies, with_units
from .proxies.pgbouncer import Logins
from .proxies.routes import ClientPort, Network, client_port
from .proxy_facts import LeaderCheck, ProxiedNode, ProxyFacts
lazy from .node_facts import NodeFacts
lazy from .proxies.hops import Hop

__all__ = ["SearchedHost", "read_proxy_facts"]


class SearchedHost(Record, frozen=True):
    """A host on which an audit looks for proxies. ``nodes`` names the cluster's nodes on it.

    ``is_listed`` is true if the inventory states that the host has a proxy for the cluster.
    """

    name: str
    address: str
    transport: Transport
    nodes: tuple[str, ...] = ()
    is_listed: bool = False


def _read_network(
    system: System, nodes: Sequence[Node], hosts: Sequence[SearchedHost]
) -> tuple[Network, list[UnknownFactError]]:
    """Return the running and the stopped proxies on ``hosts``, and the reasons why there can be others."""
    searched, gaps = {host.name: host for host in hosts}, list[UnknownFactError]()

    def on_each(
        names: Sequence[str], read: Callable[[SearchedHost], ProxyHost]
    ) -> dict[str, ProxyHost]:
        def attempt(name: str) -> ProxyHost | RaftfleetError:
            try:
                return read(searched[name])
            except RaftfleetError as error:
                return error

        results = dict(zip(names, parallel_map(attempt, names), strict=True))
        gaps.extend(
            UnknownFactError(f"the proxies on {name} are unknown: {error.message}")
            for name, error in results.items()
            if isinstance(error, RaftfleetError)
        )
        return {name: host for name, host in results.items() if isinstance(host, ProxyHost)}

    proxies = on_each([*searched], lambda h: read_proxies(h.name, h.address, h.transport))
    # A cluster without any sign of a proxy costs only one command on each host.
    if any(
        any(host.listeners.values()) or host.has_enabled_unit or searched[name].is_listed
        for name, host in proxies.items()
    ):
        proxies |= on_each([*proxies], lambda h: with_units(proxies[h.name], h.transport))
    gaps += (UnknownFactError(text, ROOT) for host in proxies.values() for text in host.problems)
    has_proxies = any(host.listeners for host in proxies.values())
    host_of = {node: host.name for host in hosts for node in host.nodes}
    ports = [
        client_port(system, node, node.name, host_of.get(node.name, ""))
        for node in nodes
        if has_proxies and system.ports(node)
    ]
    return Network([*proxies.values()], ports), gaps


def read_proxy_facts(
    system: System, nodes: Sequence[NodeFacts], hosts: Sequence[SearchedHost]
) -> dict[str, Any]:
    """Return the outcome of each fact in `keys.PROXY_FACTS`."""
    try:
        return _read(system, nodes, hosts)
    except Exception as error:  # noqa: BLE001 - the other facts are still read
        return dict.fromkeys(PROXY_FACTS, internal_error(error))


def _read(
    system: System, nodes: Sequence[NodeFacts], hosts: Sequence[SearchedHost]
) -> dict[str, Any]:
    by_name = {node.node.name: node for node in nodes}
    # The audit has already waited for a host that is down, and reports it.
    down = {
        name
        for name, node in by_name.items()
        if node.status is None and hosts and isinstance(node.outcome("running"), UnknownFactError)
    }
    searched = {host.name: host for host in hosts if down.isdisjoint(host.nodes)}
    network, gaps = _read_network(system, [node.node for node in nodes], [*searched.values()])
    served = {route.host.name for route in network.routes() if route.listener.service.is_running}
    reasons = [
        *(
            f"the proxies on {h.name} are unknown, as is the state of its node"
            for h in hosts
            if h.name not in searched
        ),
        *(
            f"no running proxy on {host.name} has a server that is a node"
            for host in network.hosts
            if searched[host.name].is_listed and host.name not in served
        ),
    ]
    gaps += (UnknownFactError(reason, gap=Gap.OUT_OF_SCOPE) for reason in reasons)
    proxied = {port.node: _proxied(system, by_name[port.node], port) for port in network.ports}

    @cache
    def read_logins(hop: Hop) -> Logins:
        read = partial(read_files, searched[hop.host].transport, str(hop.service.pids[0]))
        return Logins(hop.service.arguments, read)

    section = product_sections("leader_check").get(system.name)
    leader_check = msgspec.convert(section, LeaderCheck) if section else None
    quorum_check = product_sections("quorum_check").get(system.name, "")
    return ProxyFacts(network.hosts, proxied, leader_check, gaps, quorum_check).all(read_logins)


def _proxied(system: System, node: NodeFacts, client: ClientPort) -> ProxiedNode:
    own_ports = frozenset(port.number for port in system.ports(node.node))
    if (status := node.status) is None:
        return ProxiedNode(client, own_ports, None)
    is_leader = status.role is Role.LEADER
    facts = [node.outcome("serves_clients"), is_leader or node.outcome("promotable")]
    if any(isinstance(fact, UnknownFactError) for fact in facts):
        return ProxiedNode(client, own_ports, None, is_leader)
    is_member = is_leader or not (status.witness or status.role is Role.LEARNER)
    return ProxiedNode(client, own_ports, is_member and all(facts), is_leader)
