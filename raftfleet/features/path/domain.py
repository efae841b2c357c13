"""Decides whether a virtual address is on a host that can serve its clients."""

from collections.abc import Collection, Iterable

from raftfleet.domain.client_path import LOSE_PROXY
from raftfleet.domain.cluster.cluster_state import SILENT_HOST
lazy from raftfleet.journal.events import FaultIntent

lazy from .events import AddressesHeld

__all__ = ["holders_of", "lost_hosts", "unavailability"]


def holders_of(address: str, readings: Iterable[AddressesHeld]) -> tuple[list[str], list[str]]:
    """Return the hosts that have an address after these readings, and the hosts that are unread."""
    latest = {reading.host: reading.addresses for reading in readings}
    return (
        sorted(host for host, addresses in latest.items() if address in (addresses or ())),
        sorted(host for host, addresses in latest.items() if addresses is None),
    )


def lost_hosts(faults: Iterable[FaultIntent], kind: str = SILENT_HOST) -> set[str]:
    """Return the hosts on which a fault of this kind is active."""
    return {host for f in faults if f.kind == kind for host in (*f.targets, *f.also_on)}


def unavailability(
    address: str,
    readings: Iterable[AddressesHeld],
    faults: Collection[FaultIntent],
    proxy: str = "",
) -> str:
    """Return why no host serves an address, or "". ``proxy`` names its proxy if that is stopped."""
    holders, unread = holders_of(address, readings)
    if unread:
        return ""
    if not holders:
        return "was on no host"
    if {*holders} <= lost_hosts(faults):
        return f"stayed on the lost host{'s' * (len(holders) > 1)} {', '.join(holders)}"
    if proxy and {*holders} <= lost_hosts(faults, LOSE_PROXY):
        return f"stayed on {', '.join(holders)}, although {proxy} was down"
    return ""
