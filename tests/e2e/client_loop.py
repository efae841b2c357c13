"""A plain loop that asks every member of a cluster who leads: what raftfleet's figures are held against."""

from __future__ import annotations

import json
import socket
import threading
import time
from contextlib import suppress
from http.client import HTTPConnection, HTTPException
from typing import TYPE_CHECKING, Protocol, Self

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Mapping, Sequence

    from raftfleet.checks import Failover

PERIOD = 0.005


class Member(Protocol):
    """A connection to a member, made when it is needed and again after `close`."""

    def led(self) -> int | None:
        """Return the term in which it leads, None for a follower; may raise `OSError` or `ValueError`."""

    def close(self) -> None:
        """Close the connection."""


class EtcdMember:
    def __init__(self, address: str) -> None:
        self._connection = HTTPConnection(address, 2379, timeout=1)
        self.close = self._connection.close

    def led(self) -> int | None:
        try:
            self._connection.request("POST", "/v3/maintenance/status", b"{}")
            said = json.load(self._connection.getresponse())
        except HTTPException as error:
            raise ValueError from error
        leads = said.get("leader") and said["leader"] == said["header"]["member_id"]
        return int(said.get("raftTerm", 0)) if leads else None


class RedisServer:
    """Leads when it says so and the Sentinel of its host sends clients there; the term is their epoch."""

    def __init__(self, address: str) -> None:
        self._address = address
        self._sockets: dict[int, socket.socket] = {}

    def led(self) -> int | None:
        if "role:master" not in self._ask(6379, "INFO replication"):
            return None
        where = self._ask(26379, "SENTINEL GET-MASTER-ADDR-BY-NAME mymaster")
        if self._address not in where.split():
            return None
        said = self._ask(26379, "SENTINEL MASTER mymaster").split()
        return int(said[said.index("config-epoch") + 2])

    def _ask(self, port: int, question: str) -> str:
        if port not in self._sockets:
            self._sockets[port] = socket.create_connection((self._address, port), timeout=1)
        self._sockets[port].sendall(f"{question}\r\n".encode())
        if answer := self._sockets[port].recv(65536).decode():
            return answer
        raise ConnectionResetError

    def close(self) -> None:
        while self._sockets:
            self._sockets.popitem()[1].close()


class PatroniMember:
    """Leads when it holds the lock and its PostgreSQL runs as the primary; the term is the timeline."""

    def __init__(self, address: str) -> None:
        self._connection = HTTPConnection(address, 8008, timeout=1)
        self.close = self._connection.close

    def led(self) -> int | None:
        try:
            self._connection.request("GET", "/primary")
            answer = self._connection.getresponse()
            said = json.load(answer)
        except HTTPException as error:
            raise ValueError from error
        leads = answer.status == 200 and (said["role"], said["state"]) == ("master", "running")
        return int(said["timeline"]) if leads and "timeline" in said else None


class ZooKeeperServer:
    """Its term is the epoch, the upper half of the latest transaction's number."""

    def __init__(self, address: str) -> None:
        self._address = address

    def led(self) -> int | None:
        time.sleep(0.02)  # each question is a connection of its own
        with socket.create_connection((self._address, 2181), timeout=1) as connection:
            connection.sendall(b"srvr")
            said = b"".join(iter(lambda: connection.recv(65536), b"")).decode()
        if "Mode: leader" not in said:
            return None
        return int(said.partition("Zxid: ")[2].split()[0], 16) >> 32

    def close(self) -> None:
        """Do nothing: the server closes each connection."""


class NatsServer:
    """Leads the stream raftfleet. NATS shows no terms: ``numbers`` counts leaders as they are seen."""

    def __init__(self, address: str, numbers: Iterator[int]) -> None:
        self._connection = HTTPConnection(address, 8222, timeout=1)
        self._numbers = numbers
        self._number: int | None = None

    def led(self) -> int | None:
        try:
            self._connection.request("GET", "/jsz?accounts=1&streams=1")
            said = json.load(self._connection.getresponse())
            stream = said["account_details"][0]["stream_detail"][0]["cluster"]
            leader, others = stream["leader"], [one["name"] for one in stream["replicas"]]
        except (HTTPException, LookupError) as error:
            raise ValueError from error
        if leader in others:
            self._number = None
        elif self._number is None:
            self._number = next(self._numbers)
        return self._number

    def close(self) -> None:
        self._number = None
        self._connection.close()


class ClientLoop:
    """Polls while the block lasts.

    ``led`` maps a term to when its leader was first known to lead: between the answer before and the
    one that said so, on our monotonic clock. ``last_led`` is when it last said so.
    """

    def __init__(
        self, addresses: Mapping[str, str], member: Callable[[str], Member], period: float = PERIOD
    ) -> None:
        self._period = period
        self.last_led: dict[int, float] = {}
        self.led: dict[int, tuple[float, float]] = {}
        self._ending = threading.Event()
        self._threads = [
            threading.Thread(target=self._poll, args=(member(address),))
            for address in addresses.values()
        ]

    def __enter__(self) -> Self:
        for thread in self._threads:
            thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self._ending.set()
        for thread in self._threads:
            thread.join()

    def _poll(self, member: Member) -> None:
        before = time.monotonic()
        while not self._ending.wait(self._period):
            asked = time.monotonic()
            try:
                term = member.led()
            except (OSError, ValueError):
                member.close()
                before = asked
                continue
            if term is not None:
                self.led.setdefault(term, (before, time.monotonic()))
                self.last_led[term] = asked
            before = asked
        with suppress(OSError):
            member.close()

    def agrees_with(self, failovers: Sequence[Failover]) -> None:
        """Check that each of these may have taken as long as this loop saw."""
        for failover in failovers:
            assert failover.elected is not None
            assert failover.new_term is not None
            low, high = self.led[failover.new_term]
            assert failover.counted_from.lo + failover.elected.lo <= high
            assert low <= failover.counted_from.hi + failover.elected.hi
