"""Evaluates whether the proxies in front of a cluster would follow a failover."""

import re
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from typing import Any, Final, Literal

from raftfleet.domain.audit import Gap
from raftfleet.systems.facts.unknown import UnknownFactError
from raftfleet.util.addresses import host_port, is_loopback
from raftfleet.util.record import Record

from .hop_facts import HopFacts, Outcome
from .proxies.hops import Hop, find_hops
from .proxies.routes import ClientPort, Network, Route
lazy from .proxies.hosts import ProxyHost
lazy from .proxies.listeners import HealthCheck
lazy from .proxies.pgbouncer import Logins

__all__ = ["LeaderCheck", "ProxiedNode", "ProxyFacts"]

_UNUSED: Final = {
    "disabled": "is disabled",
    "unloaded": "is in the file, but the running proxy has not loaded it",
    "unsaved": "is not in the file, so a restart removes it",
    "unreachable": "is down, because its health check cannot connect although the node responds",
}
_OPAQUE_CHECK: Final = "it is unknown which nodes pass its health check"
_SHORT_TIMEOUT: Final = 10.0
"""A proxy that closes silent sessions within this many seconds ends them before most failovers do."""

_Entry = dict[str, Any]
_Selection = Literal["leader", "replicas", "all"] | None
"""The healthy nodes that pass a health check, or None if that is unknown."""


class LeaderCheck(Record, frozen=True):
    """The section `leader_check` in the `product.yml` of a product whose replicas reject writes.

    Attributes:
        haproxy: The settings with which HAProxy selects the leader.
        path: A regular expression for the HTTP paths on a node's own ports that succeed only on the leader.
        reply: A text that only the leader sends to a TCP check.
    """

    haproxy: str
    path: str = ""
    reply: str = ""


class ProxiedNode(Record, frozen=True):
    """A node as the target of proxies.

    Attributes:
        own_ports: All ports of the node, to which a health check can connect.
        is_needed: Whether clients can need the node after a failover. None if that is unknown.
        is_leader: None if the node reports no status.
    """

    client: ClientPort
    own_ports: frozenset[int]
    is_needed: bool | None
    is_leader: bool | None = None


class ProxyFacts:
    """The facts about the proxies on ``hosts``. ``gaps`` are the reasons why there can be others.

    ``quorum_check`` has the settings with which HAProxy avoids a node that responds without a quorum.
    """

    def __init__(
        self,
        hosts: Sequence[ProxyHost],
        nodes: Mapping[str, ProxiedNode],
        leader_check: LeaderCheck | None,
        gaps: Sequence[UnknownFactError] = (),
        quorum_check: str = "",
    ) -> None:
        self._quorum_check = quorum_check
        self._nodes, self._leader_check, self._gaps = nodes, leader_check, gaps
        self._network = Network(hosts, [node.client for node in nodes.values()])
        self._hops = find_hops(self._network)
        in_use = {(hop.host, hop.service) for hop in self._hops}
        self._writable = [
            route
            for route in self._network.routes()
            if (route.host.name, route.listener.service) in in_use
            and (route.listener.is_guess or not route.listener.read_only)
            and self._selection(route) != "replicas"
        ]
        self._routes = [route for route in self._writable if not self._is_for_one_part(route)]

    def all(self, read_logins: Callable[[Hop], Logins] | None = None) -> dict[str, Any]:
        """Return the facts that `keys.PROXY_FACTS` describes."""
        # A proxy that only forwards to another load balancer leaves the choice of a node to it.
        deciding = [r for r in self._routes if not any(map(self._is_balancer, r.inner))]
        balancing = [route for route in deciding if len(route.nodes) > 1]
        closing = [r for r in balancing if r.listener.backend.keeps_sessions is not None]
        leaders = {name for name, node in self._nodes.items() if node.is_leader}
        candidates = {name for name, node in self._nodes.items() if node.is_needed}
        untraced = [*self._untraced()]
        hops = HopFacts(self._network, self._hops, leaders, candidates)

        def of_routes(evaluate: Callable[[Route], Outcome], routes: Iterable[Route]) -> Any:
            outcomes = (self._unless_for_reads(route, evaluate(route)) for route in routes)
            return _fact([*self._gaps, *outcomes, *untraced])

        def of_hops(outcomes: Iterable[Outcome]) -> Any:
            # The facts about routes already report an unread host as a gap that the user can close.
            gaps = (UnknownFactError(g.unknown.reason, gap=Gap.OUT_OF_SCOPE) for g in self._gaps)
            return _fact([*outcomes, *gaps])

        return {
            "proxy_endpoints": [*{entry["name"]: entry for entry in self._endpoints()}.values()],
            "nodes_behind_no_proxy": of_routes(self._missing_nodes, deciding),
            "weak_proxy_checks": of_routes(self._weak_check, balancing),
            "kept_proxy_sessions": of_routes(self._kept_sessions, closing),
            "stopped_proxies": of_hops(hops.stopped()),
            "proxies_not_started_at_boot": of_hops(hops.not_started_at_boot()),
            "proxies_without_standby": of_hops(hops.without_standby()),
            "differing_poolers": of_hops(hops.differing_logins(read_logins) if read_logins else ()),
        }

    def _unless_for_reads(self, route: Route, outcome: Outcome) -> Outcome:
        is_doubtful = route.listener.is_guess and not self._selects_leader(route)
        if is_doubtful and isinstance(outcome, dict):
            return _not_evaluated(route, f"{route.listener.read_only}, and can be meant for reads")
        return outcome

    def _untraced(self) -> Iterator[UnknownFactError]:
        """Yield the listeners that check the nodes, but forward to a program that is not read."""
        for route in self._network.routes(without_nodes=True):
            backend, servers = route.listener.backend, route.listener.servers
            for node in self._nodes.values() if route.listener.service.is_running else ():
                at = {node.client.host, *node.client.addresses}
                if any(check.port in node.own_ports for _, check in backend.checks) and any(
                    host in at and port not in node.own_ports for host, port in servers
                ):
                    reason = f"no node or known proxy listens on {host_port(*servers[0])}"
                    yield _not_evaluated(route, reason)

    def _endpoints(self) -> Iterator[_Entry]:
        """Yield the addresses at which applications can enter, and not the proxies behind them."""
        internal = {hop for route in self._routes for hop in route.behind}
        for route in self._routes:
            host, listener = route.host, route.listener
            is_entry = listener.service.is_running and (host.name, listener.port) not in internal
            if is_entry and (not listener.is_guess or self._selects_leader(route)):
                virtual = self._network.virtual_addresses(route)
                bound = [listener.address] if listener.address else [host.address, *host.addresses]
                addresses = [*dict.fromkeys([*virtual, *bound])]
                owner = "" if virtual else f" on {host.name}"
                name = f"{host_port(addresses[0], listener.port)} of {route.product}{owner}"
                yield {"name": name, "addresses": sorted(addresses), "port": listener.port}
        held = {address for hop in self._hops for address in hop.virtual_addresses}
        for _, address, client in self._network.direct_addresses():
            if address in held:
                name = f"{host_port(address, client.port)} of keepalived"
                yield {"name": name, "addresses": [address], "port": client.port}

    def _is_balancer(self, route: Route) -> bool:
        return len(route.listener.servers) > 1

    def _is_for_one_part(self, route: Route) -> bool:
        """Return whether a route serves only one node or site on purpose.

        Examples are a pooler on a node's host, and a port for each node. Two servers that lead to
        the same node are a mistake.
        """
        if len(route.nodes) < sum(map(bool, route.reached)) or route.nodes == self._nodes.keys():
            return False
        hop = route.host.name, route.listener.port
        listeners = (r for r in self._writable if (r.host.name, r.listener.port) == hop)
        if route.listener.backend.dynamic and any(r.nodes != route.nodes for r in listeners):
            return False  # one frontend chooses between a backend for each node
        others = [
            other.nodes
            for other in self._writable
            if other.nodes.isdisjoint(route.nodes)
            and (other.product, self._selects_leader(other))
            == (route.product, self._selects_leader(route))
        ]
        if self._selects_leader(route):
            needed = {name for name, node in self._nodes.items() if node.is_needed}
            return bool(others) and needed <= route.nodes.union(*others)
        is_on_own_host = all(self._nodes[n].client.host == route.host.name for n in route.nodes)
        return not self._is_balancer(route) and (is_on_own_host or bool(others))

    def _selects_leader(self, route: Route) -> bool:
        return self._selection(route) == "leader"

    def _results(self, route: Route) -> dict[str, str]:
        """Return the result of the running proxy's check for each node that reports a status."""
        reached = dict(zip(route.listener.servers, route.reached, strict=True))
        return {
            node: result
            for server, result in route.listener.backend.results or ()
            for node in reached[server]
            if len(reached[server]) == 1 and self._nodes[node].is_leader is not None
        }

    def _selection(self, route: Route) -> _Selection:
        """Return the nodes that a route's checks select, preferably as the running proxy reports."""
        if not self._leader_check:
            return None
        configured = {self._configured(check) for _, check in route.listener.backend.checks}
        results = self._results(route).items()
        on_leader = {result for node, result in results if self._nodes[node].is_leader}
        on_replicas = {result for node, result in results if not self._nodes[node].is_leader}
        if on_leader == {"passes"} and "passes" in on_replicas:
            return "all"
        # Just after a failover, the proxy still reports the former leader.
        if on_leader == {"fails"} and "passes" in on_replicas and "leader" not in configured:
            return "replicas"
        if on_leader == {"passes"} and on_replicas and "all" not in configured:
            return "leader"
        if "leader" in configured:
            return "leader"
        return configured.pop() if len(configured) == 1 else None

    def _configured(self, check: HealthCheck) -> _Selection:
        """Return the nodes that a check selects, if the product's `leader_check` determines that."""
        if check.kind in {"none", "connect"} or not (known := self._leader_check):
            return "all"
        if check.kind == "tcp":
            return "leader" if known.reply and known.reply in check.expects else None
        if check.kind != "http" or not any(check.port in n.own_ports for n in self._nodes.values()):
            return None
        if known.path and re.search(known.path, check.path) and len(check.statuses) == 1:
            return "leader" if check.statuses == (200,) else "replicas"
        return "all" if 200 in check.statuses and not (check.expects or check.rejects) else None

    def _missing_nodes(self, route: Route) -> Outcome:
        backend = route.listener.backend
        servers = [*zip(route.listener.servers, route.reached, strict=True)]
        unused = dict(backend.unused)
        causes = {node: unused[at] for at, nodes in servers if at in unused for node in nodes}
        usable = {node for at, nodes in servers if at not in unused for node in nodes}
        results = self._results(route)
        # A script can signal a replica by closing the port of its check.
        if "fails" in results.values() or all(self._configured(c) for _, c in backend.checks):
            causes |= {node: result for node, result in results.items() if result == "unreachable"}
            usable -= {node for node, result in results.items() if result == "unreachable"}
        absent = {name: node for name, node in self._nodes.items() if name not in usable}
        missing = [name for name, node in absent.items() if node.is_needed]
        unknown = [name for name, node in absent.items() if node.is_needed is None]
        if not (missing or unknown):
            return None
        if reason := backend.dynamic or self._movable_address(route):
            return _not_evaluated(route, reason)
        if not missing:
            return _not_evaluated(route, f"it omits {unknown[0]}, which reports no status")
        omitted = ", ".join(name for name in missing if name not in causes)
        stray = ", ".join(host_port(*server) for server, nodes in servers if not nodes)
        if omitted and stray:
            texts = [f"does not reach {omitted}, and no node or known proxy listens on {stray}"]
        else:
            texts = [f"has no server for {omitted}"] * bool(omitted)
        texts += (f"has a server for {n} that {_UNUSED[causes[n]]}" for n in missing if n in causes)
        found = {causes.get(name, "stray" if stray else "omitted") for name in missing}
        # A stray address can be a node's behind NAT, and a node can have restarted since its last check.
        proven = {"omitted", "unloaded", "unsaved", *["disabled"] * (backend.results is not None)}
        return _entry(route, f"{route.title} {', and '.join(texts)}", missing) | {
            "certain": self._selects_leader(route) and bool(found & proven),
            "causes": sorted(found),
        }

    def _movable_address(self, route: Route) -> str:
        """Return a reason if a route's only server can be a virtual address that follows the leader."""
        (address, _), *others = route.listener.servers
        if others or is_loopback(address) or self._selects_leader(route):
            return ""
        clients = (self._nodes[name].client for name in route.nodes)
        is_fixed = any(address in {client.host, *client.addresses} for client in clients)
        return "" if is_fixed else f"its only server {address} can be a virtual address"

    def _weak_check(self, route: Route) -> Outcome:
        backend = route.listener.backend
        unchecked = [name for name, check in backend.checks if check.kind == "none"]
        passing = [node for node, result in self._results(route).items() if result == "passes"]
        if self._leader_check:
            selection = self._selection(route)
            weak = [name for name, check in backend.checks if self._configured(check) == "all"]
            if not weak and selection != "all":
                return None if selection else _not_evaluated(route, _OPAQUE_CHECK)
            if selection != "leader" and any(
                other.host is route.host and self._selects_leader(other) for other in self._routes
            ):
                reason = "another listener selects the leader, so this one can be meant for reads"
                return _not_evaluated(route, reason)
        else:
            kinds = {"none", "connect"} if self._quorum_check else {"none"}
            if not (weak := [name for name, check in backend.checks if check.kind in kinds]):
                is_opaque = self._quorum_check and any(c.kind != "http" for _, c in backend.checks)
                return _not_evaluated(route, _OPAQUE_CHECK) if is_opaque else None
        if backend.dynamic:
            return _not_evaluated(route, backend.dynamic)
        if unchecked:
            text = f"has no health check for {', '.join(unchecked)}"
        elif not weak:
            text = f"reports {', '.join(passing)} as up, so its health check does not select the leader"
        elif path := dict(backend.checks)[weak[0]].path:
            text = f"checks {path}, which does not select the leader"
        else:
            others = "nodes without a quorum" if self._quorum_check else "replicas"
            text = f"checks only that a server responds, which {others} do too"
        return _entry(route, f"{route.title} {text}", route.nodes) | {
            "leader_check": self._leader_check.haproxy if self._leader_check else "",
            "quorum_check": self._quorum_check,
        }

    def _kept_sessions(self, route: Route) -> _Entry | None:
        backend = route.listener.backend
        timeout = backend.idle_timeout
        if not backend.keeps_sessions or (timeout and timeout <= _SHORT_TIMEOUT):
            return None
        duration = f"for up to {timeout:g} s" if timeout else "without a time limit"
        text = (
            f"{route.title} has no `on-marked-down shutdown-sessions` for "
            f"{', '.join(backend.keeps_sessions)}, and keeps a silent session open {duration}"
        )
        return _entry(route, text, route.nodes)


def _fact(outcomes: Sequence[Outcome]) -> list[_Entry] | UnknownFactError | None:
    entries = [*{o["name"]: o for o in outcomes if isinstance(o, dict)}.values()]
    if gaps := [outcome for outcome in outcomes if isinstance(outcome, UnknownFactError)]:
        return UnknownFactError.because(gaps[0].unknown, entries)
    return entries if outcomes else None


def _entry(route: Route, text: str, nodes: Iterable[str]) -> _Entry:
    return {
        "name": route.title,
        "text": text,
        "nodes": sorted(nodes),
        "proxy": route.product,
        "host": route.host.name,
        "backend": route.listener.backend.name,
    }


def _not_evaluated(route: Route, reason: str) -> UnknownFactError:
    return UnknownFactError(
        f"{route.title} was not evaluated, because {reason}", gap=Gap.OUT_OF_SCOPE
    )
