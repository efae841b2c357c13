"""Reads the proxies on the hosts of a cluster's nodes, and on the further hosts that the user names."""

from collections.abc import Callable, Sequence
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
from .proxies.hosts import ProxyHost, read_proxies, with_units
from .proxies.routes import Network, client_port
from .proxy_facts import LeaderCheck, ProxiedNode, ProxyFacts
lazy from .node_facts import NodeFacts

__all__ = ["SearchedHost", "read_network", "read_proxy_facts"]


class SearchedHost(Record, frozen=True):
    """A host on which an audit looks for proxies. ``nodes`` names the cluster's nodes on it.

    ``is_listed`` is true if the inventory states that the host has a proxy for the cluster.
    """

    name: str
    address: str
    transport: Transport
    nodes: tuple[str, ...] = ()
    is_listed: bool = False


def read_network(
    system: System, nodes: Sequence[Node], hosts: Sequence[SearchedHost]
) -> tuple[Network, list[UnknownFactError]]:
    """Return the running and the stopped proxies on ``hosts``, and the reasons why there can be others."""
    searched, gaps = {host.name: host for host in hosts}, []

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
    if not any(
        any(host.listeners.values()) or host.has_enabled_unit or searched[name].is_listed
        for name, host in proxies.items()
    ):
        nodes = ()
    else:
        proxies |= on_each([*proxies], lambda h: with_units(proxies[h.name], h.transport))
    gaps += (UnknownFactError(text, ROOT) for host in proxies.values() for text in host.problems)
    host_of = {node: host.name for host in hosts for node in host.nodes}
    ports = [
        client_port(system, n, n.name, host_of.get(n.name, "")) for n in nodes if system.ports(n)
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
    silent = {node.node.name: node for node in nodes if node.status is None}

    def read(host: SearchedHost) -> ProxyHost | UnknownFactError:
        # The audit has already waited for a host that is down, and reports it.
        outcomes = (silent[name].outcome("running") for name in host.nodes if name in silent)
        if any(isinstance(outcome, UnknownFactError) for outcome in outcomes):
            reason = f"the proxies on {host.name} are unknown, as is the state of its node"
            return UnknownFactError(reason, gap=Gap.OUT_OF_SCOPE)
        try:
            return read_proxies(host.name, host.address, host.transport)
        except RaftfleetError as error:
            return UnknownFactError(f"the proxies on {host.name} are unknown: {error.message}")

    results = parallel_map(read, hosts)
    proxies = [result for result in results if not isinstance(result, UnknownFactError)]
    gaps = [result for result in results if isinstance(result, UnknownFactError)]
    gaps += (UnknownFactError(problem, ROOT) for host in proxies for problem in host.problems)
    has_proxies = any(host.listeners for host in proxies)
    host_of = {node: host.name for host in hosts for node in host.nodes}
    proxied = {
        node.node.name: ProxiedNode(
            client_port(system, node.node, node.node.name, host_of.get(node.node.name, "")),
            frozenset(port.number for port in system.ports(node.node)),
            _is_needed(node),
        )
        for node in nodes
        if has_proxies and system.ports(node.node)
    }
    network = Network(proxies, [node.client for node in proxied.values()])
    listed = {host.name for host in hosts if host.is_listed}
    gaps += (
        UnknownFactError(
            f"no running proxy on {host.name} has a server that is a node", gap=Gap.OUT_OF_SCOPE
        )
        for host in proxies
        if host.name in listed and not any(network.routes_of(host))
    )
    section = product_sections("leader_check").get(system.name)
    leader_check = msgspec.convert(section, LeaderCheck) if section else None
    quorum_check = product_sections("quorum_check").get(system.name, "")
    return ProxyFacts(proxies, proxied, leader_check, gaps, quorum_check).all()


def _is_needed(node: NodeFacts) -> bool | None:
    """Return whether a node serves clients and can become leader, or None if that is unknown."""
    status, serves_clients = node.status, node.outcome("serves_clients")
    if status is None or isinstance(serves_clients, UnknownFactError):
        return None
    is_excluded = status.cannot_lead or status.witness or status.role is Role.LEARNER
    return bool(serves_clients) and (status.role is Role.LEADER or not is_excluded)
