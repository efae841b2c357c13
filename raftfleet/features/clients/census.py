"""Determines which of the connected addresses are the application's clients."""

import logging
import os
from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import suppress
from functools import cached_property, partial
from typing import Final

from raftfleet.cluster.api.settings import api_settings_of
from raftfleet.errors import RaftfleetError
from raftfleet.systems import system_names
from raftfleet.systems.described import is_described
from raftfleet.systems.protocol import AccessError, ClientSession, Node, System
from raftfleet.util.addresses import controller_addresses, is_ip_address, is_loopback
from raftfleet.util.threads import parallel_dict
from raftfleet.util.waiting import sleep, wait_until
lazy from raftfleet.cluster import Cluster
lazy from raftfleet.cluster.related.client_path import Proxy
lazy from raftfleet.session.feature_run import RunContext
lazy from raftfleet.systems.described.client_writes import ClientWrites

from .domain.rejections import LOCAL, READ_ONLY
from .events import Client, ClientsFound, Span
from .settings import Settings, address_of, inventory_names, own_client_hosts
from .sockets import Activity, SocketWatcher

__all__ = ["BASELINE", "Census", "usual_pause"]

_log = logging.getLogger(__name__)
BASELINE: Final = 3.0
"""The seconds for which clients are observed at least, if there are any."""
_FIRST_SAMPLE: Final = 5.0
_POLL: Final = 0.02
_QUERY: Final = 3.0
_MOST_SESSIONS: Final = 2000
"""A node with more connections is not asked to list them, because that can stall it."""
_MOST_NAMES: Final = 20
"""The names of coordinators and proxies that the nodes resolve. More would delay the first sample."""
_REPEATED: Final = 0.5


class Census:
    """Observes the connections to a cluster, from before raftfleet's own clients start.

    The hosts of the nodes and of related clusters are never clients. The controller can be one only
    if raftfleet queries the product from the nodes' hosts, and if the product reports rejections.
    The other processes on the nodes' hosts can be clients, and so can the clients of a proxy there.
    """

    def __init__(
        self,
        run: RunContext,
        cluster: Cluster,
        settings: Settings,
        proxies: Callable[[], Sequence[Proxy]],
    ) -> None:
        self._run, self._cluster, self._settings = run, cluster, settings
        self._own_hosts = self._addresses_of(own_client_hosts(run.fleet))
        self._nodes = {node.identity.address for node in cluster.nodes}
        self._related = self._related_hosts()
        self._unlisted: set[str] = set()
        self._known: set[str] = set()
        system = cluster.system
        self._controller_is_ours = (
            not (system.asked_by_host and system.rejection_kinds)
            or bool(system.messaging)
            or (is_described(system) and isinstance(system.writes, ClientWrites))
        )
        ignored = {*filter(is_ip_address, self._nodes)}
        self._controller = controller_addresses(ignored)
        names = (self._related | self._own_hosts) - self._nodes
        names = {name for name in names if name and not is_ip_address(name)}
        request = {
            "ignored": sorted(ignored | (self._controller if self._controller_is_ours else set())),
            "names": sorted(names)[:_MOST_NAMES],
        }
        self.proxies = proxies
        first = {node.identity.machine: node.name for node in reversed(cluster.nodes)}
        self._has_one_host = len(first) == 1
        suffixes = {
            n.name: f"@{first[n.identity.machine]}" * (len(first) > 1) for n in cluster.nodes
        }
        self._published = {node.name: self._published_ports(node) for node in cluster.nodes}
        self._ports = {
            node.name: [self._published[node.name].get(p, p) for p in system.client_ports(node)]
            for node in cluster.nodes
        }
        self.watcher = SocketWatcher(self._ports, suffixes, self.proxies, run.clock)
        own = self._own_processes()
        for node in cluster.nodes:
            shell = cluster.process(node.name).shell
            self.watcher.start(node.name, shell, partial(self._request, node, request, *own))

    def _own_processes(self) -> tuple[set[str], set[int]]:
        """Return the programs and the listening ports of the nodes and of related clusters."""
        system, related = self._cluster.system, self._run.related
        clusters: list[tuple[System, Sequence[Node]]] = [(system, self._cluster.nodes)]
        for name in related.topology().dependents_of([related.selected_name]):
            with suppress(RaftfleetError):  # its variables can be invalid
                clusters.append(related.nodes_named(name))
        choosers = {*system_names(self._run.fleet.system_folders)}.intersection(system.choosers)
        systems = [*(s for s, _ in clusters), *map(self._run.fleet.find_system, choosers)]
        programs = {p.split()[0] for s in systems if s.discovery for p in s.discovery.programs}
        ports = {port.number for s, nodes in clusters for node in nodes for port in s.ports(node)}
        ports.update(*map(system.client_ports, self._cluster.nodes), *self._ports.values())
        return programs.union(system.processes), ports

    def _request(
        self, node: Node, common: Mapping[str, object], programs: set[str], ports: set[int]
    ) -> dict[str, object]:
        """Return the argument of the program on a node's host, once the proxies have been found."""
        proxies, system = self.proxies(), self._cluster.system
        if not self._has_one_host:  # each host's proxy falls silent whenever its node is not used
            programs = programs | {proxy.product.lower() for proxy in proxies}
        targets = {proxy.port for proxy in proxies}
        local = {
            "ports": ports,
            "targets": targets.union(system.client_ports(node), *self._ports.values()),
            "programs": programs,
            "controller": os.getpid(),
            "published": [*self._published[node.name].items()],
        }
        here = {proxy.port for proxy in proxies if proxy.node == node.name}
        return {**common, "ports": system.client_ports(node), "proxies": here, "local": local}

    def _published_ports(self, node: Node) -> dict[int, int]:
        """Return each client port that the host has under a number of its own, with that number."""
        system = self._cluster.system
        numbers = {port.name: port.number for port in system.ports(node)}
        return {
            numbers[name]: outside
            for name, outside in api_settings_of(node, numbers).ports.items()
            if numbers[name] in system.client_ports(node)
        }

    def _addresses_of(self, hosts: Iterable[str]) -> set[str]:
        return {address_of(self._run.fleet, host) for host in hosts}

    def _related_hosts(self) -> set[str]:
        """Return the addresses of the coordinators, and of the clusters that this one coordinates."""
        topology, name = self._run.related.topology(), self._run.related.selected_name
        related = {*topology.depends_on.get(name, ()), *topology.dependents_of([name])}
        hosts = [place.node for place in topology.placements if place.cluster in related]
        return {
            *self._addresses_of(hosts),
            *self._cluster.system.votes(self._cluster.nodes[0]).hosts,
        }

    @property
    def is_coordinator(self) -> bool:
        """Whether this cluster elects the leader of another cluster in the inventory."""
        related = self._run.related
        return bool(related.topology().dependents_of([related.selected_name]))

    def _resolved(self, names: Iterable[str]) -> set[str]:
        hosts = [sockets.host for sockets in self.watcher.nodes.values()]
        return {ip for name in names for h in hosts for ip in h.resolved.get(name, (name,))}

    @property
    def leader(self) -> str:
        """The leader, if the other nodes reject writes, or else ""."""
        if READ_ONLY not in self._cluster.system.rejection_kinds:
            return ""
        return next(iter(self._run.recorder.cluster_state.leaders().values()), "")

    def sessions(self, node: str) -> Sequence[ClientSession]:
        """Return a node's sessions, or none if it does not list them or has too many."""
        peers = (places[node] for places in self.watcher.activities().values() if node in places)
        if node in self._unlisted or sum(peer.connections for peer in peers) > _MOST_SESSIONS:
            return ()
        try:
            return self._cluster.system.sessions(self._cluster.access(node), timeout=_QUERY) or ()
        except (AccessError, RaftfleetError) as error:
            _log.debug("%s: cannot list its sessions: %s", node, error)
            self._unlisted.add(node)  # a denied query would count as a rejection
            return ()

    def take(self, *, at_least: float = 0.0) -> ClientsFound:
        """Return the clients so far. If there are any, observe them for `BASELINE` seconds first.

        ``at_least`` is the time to observe even if no client has appeared.
        """
        nodes, clock, stop = self.watcher.nodes, self._run.clock, self._run.signals.stop
        self.proxies()  # the hosts' programs start only after that search
        wait_until(
            lambda: all(n.settled for n in nodes.values()), _FIRST_SAMPLE, _POLL, clock, stop
        )
        began = max((n.began for n in nodes.values() if not n.problem), default=-BASELINE)
        sleep(began + at_least - clock.monotonic(), clock, stop)
        related = self._resolved(self._related)
        if self._others().keys() - related:
            sleep(began + BASELINE - clock.monotonic(), clock, stop)
        others = self._others()
        # A related host can also run an application, which only the product's sessions reveal.
        used = {node for address in others for node in others[address] if node in nodes}
        sessions = parallel_dict(self.sessions, used) if used else {}
        shared = self._resolved(self._own_hosts) | self._controllers()
        if self._has_own_local_clients():
            shared |= {address for address in others if address.startswith(LOCAL)}
        clients, self._known = [], {*others, *related, *shared}
        for address, activities in others.items():
            its = {n: [s for s in listed if s.address == address] for n, listed in sessions.items()}
            kinds = {session.internal for listed in its.values() for session in listed}
            if False in kinds or not (kinds or address in related):
                is_shared = address in shared or True in kinds
                clients.append(self._client(address, activities, its, began, is_shared=is_shared))
        clients = [
            c for c in clients if c.pause or not self._is_agent(c.address, others[c.address])
        ]
        return ClientsFound(
            clients=tuple(sorted(clients, key=lambda c: (-c.requests, -c.connections, c.address))),
            leader=self.leader,
            unknown=self._unknown(),
            detects_rejections=bool(self._cluster.system.rejection_kinds),
        )

    def is_on_host_of(self, address: str, node: str) -> bool:
        """Return whether a client runs on a node's host, in a cluster of several hosts."""
        return not self._has_one_host and address.endswith(self.watcher.nodes[node].suffix)

    def _is_agent(self, address: str, places: Iterable[str]) -> bool:
        """Return whether a client uses only the node on its own host, as an exporter does."""
        return all(p in self.watcher.nodes and self.is_on_host_of(address, p) for p in places)

    def _has_own_local_clients(self) -> bool:
        """Return whether a probe or an endpoint's proxy runs on a node's host."""
        addresses = (sockets.host.addresses for sockets in self.watcher.nodes.values())
        of_nodes = self._nodes.union(*addresses)
        return any(ip in of_nodes or is_loopback(ip) for ip in self._resolved(self._own_hosts))

    def late(self) -> list[str]:
        """Return the addresses that have appeared since `take`, such as that of a rare visitor.

        A late process on one of several hosts does not count. It can be a node that is starting.
        """
        late = (address for address in self._others() if address not in self._known)
        return [address for address in late if self._has_one_host or not address.startswith(LOCAL)]

    def _controllers(self) -> set[str]:
        """Return the controller's addresses. Behind NAT, only the hosts know one of them."""
        hosts = [sockets.host for sockets in self.watcher.nodes.values()]
        direct = controller_addresses({ip for host in hosts for ip in host.addresses})
        return self._controller | direct | {host.login_from for host in hosts}

    @cached_property
    def _names(self) -> dict[str, str]:
        controllers = {address: f"{address} (controller)" for address in self._controllers()}
        return controllers | inventory_names(self._run.fleet)

    def _others(self) -> dict[str, dict[str, Activity]]:
        """Return the traffic of the addresses that belong neither to the nodes nor to raftfleet."""
        nodes = self.watcher.nodes.values()
        own = self._resolved(self._nodes).union(*(sockets.host.addresses for sockets in nodes))
        controllers, others = self._controllers(), {}
        began = min(sockets.began for sockets in nodes)
        for address, activities in self.watcher.activities().items():
            if address in controllers:
                # An audit can connect from the controller too, but only once.
                spans = [s for a in activities.values() for s in a.spans if s.last >= began]
                times = [max(t, began) for span in spans for t in (span.first, span.last)]
                if self._controller_is_ours or not times or max(times) - min(times) < _REPEATED:
                    continue
            is_idle = all(a.last_response < began - BASELINE for a in activities.values())
            if address not in own and not (is_idle and self._is_agent(address, activities)):
                others[address] = activities
        return others

    def _unknown(self) -> dict[str, str]:
        live, unknown = self._run.recorder.cluster_state.live(), {}
        for node, sockets in self.watcher.nodes.items():
            if sockets.problem:
                unknown[node] = sockets.problem
            elif node in live and not sockets.listens:
                unknown[node] = "its client port is not open in its host's network"
        return unknown

    def _client(
        self,
        address: str,
        activities: Mapping[str, Activity],
        sessions: Mapping[str, Sequence[ClientSession]],
        began: float,
        *,
        is_shared: bool,
    ) -> Client:
        recent = [
            s for each in activities.values() for s in each.spans if s.last >= began - BASELINE
        ]
        name = self._names.get(address, "")
        observed = max(self._run.clock.monotonic() - began, _REPEATED)
        logins = {
            node: tuple(sorted({s.login for s in listed if s.login and not s.internal}))
            for node, listed in sessions.items()
        }
        return Client(
            address,
            nodes=tuple(node for node in self.watcher.nodes if node in activities),
            proxy=next((p.product for p in self.proxies() if p.label in activities), ""),
            name=name,
            connections=sum(activity.connections for activity in activities.values()),
            requests=sum(activity.requests for activity in activities.values()),
            connects=(1 + sum(activity.opened for activity in activities.values())) / observed,
            logins={node: names for node, names in logins.items() if names},
            pause=usual_pause(recent, began, self._run.clock.monotonic()),
            shared=is_shared,
            accepted=self._settings.reason_to_accept(address, name),
        )


def usual_pause(spans: Sequence[Span], began: float, now: float) -> float | None:
    """Return the longest time without a response, or None if responses did not recur.

    The first sample, at ``began``, shows only each node's latest response. The time between two
    such responses was not observed, and is no pause.
    """
    since = max((span.first for span in spans if span.first <= began), default=began)
    periods = sorted((span.first, span.last) for span in spans if span.last >= since)
    if not periods or max(last for _, last in periods) - periods[0][0] < _REPEATED:
        return None
    longest, reached = _REPEATED / 2, periods[0][1]
    for first, last in [*periods[1:], (now - _REPEATED, now)]:
        longest, reached = max(longest, first - reached), max(reached, last)
    return round(longest, 2)
