"""Evaluates whether each hop between applications and a cluster is running and can be replaced."""

from collections.abc import Callable, Iterator, Sequence
from typing import Any

from raftfleet.domain.audit import Gap
from raftfleet.systems.facts.unknown import UnknownFactError

from .proxies.listeners import ConfigError
from .proxies.pgbouncer import login_differences
lazy from .proxies.hops import Hop
lazy from .proxies.pgbouncer import Logins
lazy from .proxies.routes import Network

__all__ = ["HopFacts", "Outcome"]

type Outcome = dict[str, Any] | UnknownFactError | None
"""A proxy's problem, the reason why it was not evaluated, or None if it has no problem."""


class HopFacts:
    """The outcomes for ``hops``. ``candidates`` are the nodes that clients can need after a failover."""

    def __init__(
        self, network: Network, hops: Sequence[Hop], leaders: set[str], candidates: set[str]
    ) -> None:
        self._network, self._hops = network, hops
        self._leaders, self._candidates = leaders, candidates
        self._running = [hop for hop in hops if hop.service.is_running]

    def stopped(self) -> Iterator[Outcome]:
        """Yield the hops that are not running, or are missing on a host that can take their address."""
        for hop in self._hops:
            state, unit = hop.service.state, hop.service.unit
            if hop.service.is_running:
                yield None
            elif state == "stopped" and (starter := self._starter(hop)):
                yield _out_of_scope(f"{hop.title} is stopped, and {starter} can start it")
            else:
                text = f"{hop.title} {'has' if state == 'failed' else 'is'} {state} ({unit}){_purpose(hop)}"
                is_only_way = hop.is_local and hop.is_behind_proxy
                yield self._entry(hop, text, certain=True, blocks=is_only_way)
        unread = {host.name for host in self._network.hosts if host.problems}
        for hop in (hop for hop in self._running if hop.ports and not hop.is_local):
            hosts = {peer.host for peer in self._peers(hop)}
            for holder in self._running:
                shared = ", ".join(sorted(holder.virtual_addresses & hop.virtual_addresses))
                if shared and not holder.ports and holder.host not in hosts | unread:
                    text = f"{holder.title} can take {shared}, but no {hop.product} there leads to the cluster"
                    # On a node's host, the address can be meant for the node itself.
                    certain = len(hosts) > 1 or not self._network.nodes_on(holder.host)
                    name = f"{hop.product} on {holder.host}"
                    entry = self._entry(holder, text, certain=certain)
                    yield entry | {"name": name, "proxy": hop.product, "unit": ""}

    def not_started_at_boot(self) -> Iterator[Outcome]:
        """Yield the running hops that a reboot would leave stopped."""
        for hop in self._running:
            obstacle, unit = hop.service.boot_obstacle, hop.service.unit
            if not unit:
                yield _out_of_scope(f"{hop.title} is not the main process of a systemd unit")
            elif obstacle and (starter := self._starter(hop)):
                yield _out_of_scope(f"{hop.title} is not enabled, and {starter} can start it")
            elif obstacle:
                text = f"{hop.title} does not start at boot ({unit} is {obstacle})"
                # A static or transient unit cannot be enabled, so a script probably starts it.
                yield self._entry(hop, text, certain=obstacle not in {"static", "transient"})
            else:
                yield None

    def without_standby(self) -> Iterator[Outcome]:
        """Yield the hops that no other host can replace. `stopped` reports a standby that is down."""
        for hop in (hop for hop in self._running if not hop.is_local):
            is_alone = not hop.standbys and all(p.service.is_running for p in self._peers(hop))
            text = f"{hop.title} has no standby on the examined hosts{_purpose(hop)}"
            yield self._entry(hop, text) if is_alone else None

    def differing_logins(self, read: Callable[[Hop], Logins]) -> Iterator[Outcome]:
        """Compare each pooler with the one that serves the same clients now."""
        poolers = [
            hop
            for hop in self._running
            if hop.product == "PgBouncer"
            # The poolers on the hosts of different applications have different logins.
            and (hop.is_behind_proxy or hop.virtual_addresses or self._network.nodes_on(hop.host))
        ]
        poolers.sort(key=lambda hop: hop.nodes.isdisjoint(self._leaders))
        for hop in poolers:
            if (current := next(filter(hop.resembles, poolers))) is hop:
                continue
            try:
                differences = [*login_differences(read(current), read(hop))]
            except ConfigError as error:
                yield UnknownFactError(f"the logins of PgBouncer are unknown: {error}")
                continue
            text = f"{hop.title} differs from {current.title}: {', '.join(t for t, _ in differences[:5])}"
            is_used = not hop.nodes.isdisjoint(self._candidates)
            certain = is_used and any(locks_out for _, locks_out in differences)
            entry = self._entry(hop, text, certain=certain, blocks=certain and hop.is_local)
            yield entry if differences else None

    def _peers(self, hop: Hop) -> list[Hop]:
        return [*filter(hop.resembles, self._hops)]

    def _starter(self, hop: Hop) -> str:
        """Return what can start a hop on demand, unless one of its peers is simply enabled."""
        if any(peer.service.unit and not peer.service.boot_obstacle for peer in self._peers(hop)):
            return ""
        (host,) = (host for host in self._network.hosts if host.name == hop.host)
        has_script = bool(hop.ports) and any(address.runs_scripts for address in host.virtual)
        return hop.service.starter or "a notify script of keepalived" * has_script

    def _entry(
        self, hop: Hop, text: str, *, certain: bool = False, blocks: bool = False
    ) -> dict[str, Any]:
        return {
            "name": hop.title,
            "text": text,
            "nodes": sorted(self._network.nodes_on(hop.host) or hop.nodes),
            "proxy": hop.product,
            "host": hop.host,
            "unit": hop.service.unit,
            "certain": certain,
            "blocks_failover": blocks
            and not hop.nodes.isdisjoint(self._candidates - self._leaders),
        }


def _purpose(hop: Hop) -> str:
    if hop.ports:
        return f". It is configured for port {', '.join(map(str, sorted(hop.ports)))}"
    return f". It is configured for the virtual address {', '.join(sorted(hop.virtual_addresses))}"


def _out_of_scope(reason: str) -> UnknownFactError:
    return UnknownFactError(reason, gap=Gap.OUT_OF_SCOPE)
