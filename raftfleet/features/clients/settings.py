"""Reads the inventory's settings for the application's clients, and the addresses of its hosts."""

import ipaddress
import socket
from collections.abc import Iterator, Mapping
from concurrent.futures import wait
from contextlib import suppress
from typing import Final
lazy import datetime as dt

from raftfleet.cluster import identity_of
from raftfleet.errors import RaftfleetError
from raftfleet.project.acceptances import AcceptanceList
from raftfleet.project.cluster_variables import (
    cluster_switch,
    cluster_variable,
)
from raftfleet.util.addresses import is_ip_address
from raftfleet.util.messages import warn_once
from raftfleet.util.record import Record
from raftfleet.util.threads import parallel_map, submit
lazy from raftfleet.project.fleet import Fleet

from .domain.rejections import LOCAL

__all__ = [
    "Settings",
    "address_of",
    "inventory_names",
    "own_client_hosts",
    "read_settings",
]

_ACCEPTED: Final = AcceptanceList("raft_accepted_clients", "client", ())
_MOST_LOOKUPS: Final = 500
_PARALLEL: Final = 16
_LOOKUP_TIMEOUT: Final = 2.0


class Settings(Record, frozen=True):
    """The values of `raft_clients` and `raft_accepted_clients`."""

    enabled: bool = True
    accepted: Mapping[str, str] = {}

    def reason_to_accept(self, address: str, name: str) -> str:
        """Return the user's reason for accepting a client's failure, or ""."""
        for client, reason in self.accepted.items():
            with suppress(ValueError):
                if ipaddress.ip_address(address) in ipaddress.ip_network(client, strict=False):
                    return reason
            if client in {name, address, address.partition("@")[0]}:
                return reason
        return ""


def read_settings(fleet: Fleet, today: dt.date) -> Settings:
    """Return the settings without expired entries. Raises `UsageError` if one is invalid."""
    entries, mark = cluster_variable(fleet, _ACCEPTED.variable)
    accepted = {}
    for entry in _ACCEPTED.entries(entries or (), {}, mark):
        client, place = str(entry["client"]), f"`{_ACCEPTED.variable}`"
        if entry["expires"] < today:
            warn_once(f"the entry for {client} in {place} expired on {entry['expires']}")
        elif (
            client in fleet.inventory.hosts
            or client.startswith(LOCAL)
            or is_ip_address(client.partition("/")[0])
        ):
            accepted[client] = str(entry["reason"])
        else:
            warn_once(
                f"the entry for {client} in {place} matches no client, because it is "
                "neither an IP address, a network nor a host of the inventory"
            )
    return Settings(cluster_switch(fleet, "raft_clients", default=True), accepted)


def address_of(fleet: Fleet, host: str) -> str:
    """Return the SSH address of an inventory host, which can be a name. Other hosts are unchanged."""
    with suppress(RaftfleetError, KeyError):  # an unrelated host can have invalid variables
        return identity_of(host, fleet.location(host), host).address
    return host


def inventory_names(fleet: Fleet) -> dict[str, str]:
    """Return the inventory's host names by IP address, except those that do not resolve in time."""
    addresses = {host: address_of(fleet, host) for host in fleet.inventory.hosts}
    names = {address: host for host, address in reversed(addresses.items())}
    unresolved = [address for address in names if not is_ip_address(address)][:_MOST_LOOKUPS]

    def resolve(address: str) -> None:
        with suppress(OSError, UnicodeError):
            for *_, (ip, *_) in socket.getaddrinfo(address, None):
                names.setdefault(str(ip), names[address])

    if unresolved:
        lookups = submit("host names", lambda: parallel_map(resolve, unresolved, limit=_PARALLEL))
        wait([lookups], _LOOKUP_TIMEOUT)
    return names.copy()


def own_client_hosts(fleet: Fleet) -> set[str]:
    """Return the hosts and proxies through which raftfleet's own endpoints and probes connect."""
    variables = fleet.variables(next(iter(fleet.hosts.values())))
    endpoints, probes = variables.get("raft_endpoints"), variables.get("raft_probes")
    groups = (group.values() for group in (endpoints, probes) if isinstance(group, dict))
    entries = [variables.get("raft_standard_client"), *(e for group in groups for e in group)]
    return {host for entry in entries if isinstance(entry, dict) for host in _hosts_of(entry)}


def _hosts_of(entry: Mapping[str, object]) -> Iterator[str]:
    yield from (str(entry[key]) for key in ("via", "host") if entry.get(key))
    address = entry.get("address") or ""
    for server in address if isinstance(address, list) else str(address).split(","):
        if server:
            yield (str(server).rpartition(":")[0] or str(server)).strip("[] ")
