"""Follows the connections to every node, as `on_host/client_sockets.py` reports them."""

import logging
import math
from collections.abc import Callable, Collection, Mapping, Sequence
from contextlib import suppress
from functools import partial
from typing import Final

import msgspec

from raftfleet.cluster.api.helper_session import program_for_hosts
from raftfleet.cluster.hosts.host_shell import HostShell, plain
from raftfleet.errors import RaftfleetError
from raftfleet.util.addresses import is_loopback
from raftfleet.util.background import Background
lazy from raftfleet.cluster.related.client_path import Proxy
lazy from raftfleet.transport.protocol import Stream
lazy from raftfleet.util.clock import Clock

from .domain.rejections import LOCAL
from .events import Span

__all__ = ["Activity", "HostReport", "NodeSockets", "SocketWatcher"]

_log = logging.getLogger(__name__)
_CONNECT: Final = 10.0
_SILENCE: Final = 10.0
_RETRY_AFTER: Final = 1.0
_CONTINUOUS: Final = 0.5
"""Responses that are at most this many seconds apart belong to one `Span`."""
_MOST_ADDRESSES: Final = 2000


class HostReport(msgspec.Struct, frozen=True):
    """A host's own addresses, the address of the SSH client, and the names that it has resolved."""

    addresses: tuple[str, ...] = ()
    login_from: str = ""
    resolved: dict[str, tuple[str, ...]] = {}


class _Sample(msgspec.Struct, frozen=True):
    since: float
    now: float
    listens: bool
    peers: dict[str, tuple[int, int, float | None, int]]
    addresses: tuple[str, ...] = ()


class Activity(msgspec.Struct):
    """The traffic between one client and one node or proxy so far.

    ``connections`` is the peak, and ``opened`` counts the connections opened since the first sample.
    """

    connections: int = 0
    opened: int = 0
    requests: int = 0
    spans: list[Span] = []

    @property
    def last_response(self) -> float:
        """The time of the latest response, or minus infinity."""
        return self.spans[-1].last if self.spans else -math.inf


class NodeSockets:
    """Accumulates the samples of one node. Times are on the controller's clock.

    ``locate`` returns the node or proxy at an address and port, or "" if there is none. ``suffix``
    is appended to the name of a local client.

    Attributes:
        peers: The traffic by client, and then by node or proxy.
        addresses: The addresses that the host has now. A virtual address can move.
        problem: Why no sample has arrived, or "" if one has.
        settled: Whether the first sample has arrived, or the first attempt has failed.
        began: The time of the first sample.
    """

    def __init__(self, node: str, locate: Callable[[str, int], str], suffix: str = "") -> None:
        self._node, self._locate, self.suffix = node, locate, suffix
        self.host = HostReport()
        self.addresses: Collection[str] = ()
        self.peers: dict[str, dict[str, Activity]] = {}
        self.problem = "its host did not report its connections in time"
        self.settled = self.listens = False
        self.began = self.sampled = math.inf
        self._offset = math.inf

    def receive(self, line: bytes, received: float) -> None:
        """Process a line of the host's output. Raises `msgspec.MsgspecError` if it is malformed."""
        kind, _, text = line.partition(b" ")
        if kind == b"host":
            host = msgspec.json.decode(text, type=HostReport)
            # A restarted container can have a new address. Its former one is still no client.
            addresses = (*dict.fromkeys((*self.host.addresses, *host.addresses)),)
            self.host, self._offset = msgspec.structs.replace(host, addresses=addresses), math.inf
        elif kind == b"sample":
            self._add(msgspec.json.decode(text, type=_Sample), received)
        elif kind == b"problem":
            self.fail(plain(text.decode(errors="replace")))

    def fail(self, problem: str) -> None:
        """Note why the host sends no samples, unless it has sent some before."""
        if self.problem and not self.settled:
            self.problem = problem
        self.settled = True

    def _add(self, sample: _Sample, received: float) -> None:
        self._offset = min(self._offset, received - sample.now)  # from the least delayed line
        self.sampled = sample.now + self._offset
        self.addresses = sample.addresses or self.addresses
        for peer, (connections, requests, responded, opened) in sample.peers.items():
            address, *target = peer.split(" ")
            address += self.suffix * address.startswith(LOCAL)
            place = self._locate(target[0], int(target[1])) if target else self._node
            if not place or (address not in self.peers and len(self.peers) >= _MOST_ADDRESSES):
                continue
            activity = self.peers.setdefault(address, {}).setdefault(place, Activity())
            activity.connections = max(activity.connections, connections)
            activity.requests += requests
            activity.opened += opened
            if responded is not None and (t := responded + self._offset) > activity.last_response:
                if t - activity.last_response <= _CONTINUOUS:
                    activity.spans[-1] = activity.spans[-1]._replace(last=t)
                else:
                    activity.spans.append(Span(min(t, sample.since + self._offset), t, t))
        self.began = min(self.began, self.sampled)
        self.listens |= sample.listens
        self.problem, self.settled = "", True


class SocketWatcher:
    """Keeps one read-only program running on each node's host, and restarts it when it ends.

    ``ports`` has each node's client ports, as other hosts reach them. ``suffixes`` has each node's
    suffix for the names of local clients, and ``proxies`` returns the proxies on the hosts.
    """

    def __init__(
        self,
        ports: Mapping[str, Collection[int]],
        suffixes: Mapping[str, str],
        proxies: Callable[[], Sequence[Proxy]],
        clock: Clock,
    ) -> None:
        self.nodes = {n: NodeSockets(n, partial(self._locate, n), suffixes[n]) for n in ports}
        self._ports, self._proxies, self._clock = ports, proxies, clock
        self._streams: dict[str, Stream] = {}
        self._background = Background("client connections", clock)

    def start(self, node: str, shell: HostShell, request: Callable[[], object]) -> None:
        """Follow a node in the background. ``request`` returns the argument of its host's program."""
        self._background.start(lambda: self._follow(node, shell, msgspec.json.encode(request())))

    def _locate(self, seen_from: str, address: str, port: int) -> str:
        # A host that has failed still seems to hold a virtual address, so the latest sample counts.
        nodes = sorted(self.nodes, key=lambda node: (node != seen_from, -self.nodes[node].sampled))
        holders = [n for n in nodes if is_loopback(address) or address in self.nodes[n].addresses]
        proxies = [p for p in self._proxies() if p.port == port and p.address in {"", address}]
        for node in holders:
            if proxy := next((proxy for proxy in proxies if proxy.node == node), None):
                return proxy.label
            is_remote = self.nodes[node].suffix != self.nodes[seen_from].suffix
            if port in self._ports[node] and (is_remote or node == seen_from):
                return node
        return ""

    def activity_of(self, address: str) -> dict[str, Activity]:
        """Return a client's traffic so far, by node or proxy. Its values keep being updated."""
        by_host = (sockets.peers.get(address, {}).copy() for sockets in self.nodes.values())
        return {place: activity for places in by_host for place, activity in places.items()}

    def activities(self) -> dict[str, dict[str, Activity]]:
        """Return `activity_of` for every client."""
        addresses = (address for sockets in self.nodes.values() for address in sockets.peers.copy())
        return {address: self.activity_of(address) for address in addresses}

    def cancel(self) -> None:
        """End the hosts' programs, without waiting for that."""
        self._background.cancel()
        for node in self.nodes:
            if stream := self._streams.pop(node, None):
                self._background.start(stream.close)

    def close(self) -> None:
        """End the hosts' programs. A thread that is still connecting to its host ends by itself."""
        self.cancel()
        self._background.join(_RETRY_AFTER)

    def _follow(self, node: str, shell: HostShell, request: bytes) -> None:
        sockets, program = self.nodes[node], program_for_hosts("client_sockets.py")
        while not self._background.stopping:
            try:
                with shell.follow(
                    "client_sockets.sh", timeout=_CONNECT, program=program, request=request.decode()
                ) as stream:
                    self._streams[node] = stream
                    if not self._background.stopping:
                        self._read(sockets, stream)
            except (RaftfleetError, OSError) as error:
                _log.debug("%s: cannot read its connections: %s", node, error)
                sockets.fail("its host is unreachable")
            else:
                sockets.fail("its host did not report its connections")
            if sockets.problem:
                return  # it has never worked, and repeated logins can get the controller banned
            self._background.sleep(_RETRY_AFTER)

    def _read(self, sockets: NodeSockets, stream: Stream) -> None:
        for line in stream.lines(timeout=_SILENCE):
            with suppress(msgspec.MsgspecError):  # the last line before a disconnection
                sockets.receive(line, self._clock.monotonic())
