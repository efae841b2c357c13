"""Plans a partition that spares the proxies on the nodes' hosts.

A proxy uses some of the nodes' own ports, for example for its health checks. Only the host that opens
a connection can tell which process owns it, so both sides filter these ports.
"""

import json
from collections.abc import Mapping, Sequence

lazy from raftfleet.cluster.related.client_path import ClientPath

from .host_fault import queue_program
lazy from .link_ends import LinkEnd

__all__ = ["sparing_proxies"]


def sparing_proxies(
    of_targets: dict[str, dict[str, str]],
    ends: Mapping[str, LinkEnd],
    peers: Sequence[str],
    path: ClientPath,
) -> dict[str, dict[str, str]]:
    """Return the variables of `partition.sh` by node, given those that ignore the proxies."""
    ports = path.proxied_ports & {port for end in ends.values() for port in end.ports}
    if not ports:
        return of_targets
    first = next(iter(of_targets.values()))
    reverse = {"in": "out", "out": "in"}.get(first["drops"], first["drops"])
    of_peer = {**first, "peers": "", "drops": reverse}
    spared = sorted({hop.product.lower() for hop in path.hops})

    def of_side(others: Sequence[str]) -> dict[str, str]:
        addresses = [a for node in others for a in ends[node].addresses if a not in path.addresses]
        to = [(address, port) for address in addresses for port in sorted(ports)]
        return {
            "proxied": ",".join(map(str, sorted(ports))),
            "other_side": " ".join(addresses),
            "cuts": json.dumps([{"spared": spared, "to": to}]),
            "program": queue_program("connection_filter"),
            "slot": "0",
        }

    return {
        **{node: variables | of_side(peers) for node, variables in of_targets.items()},
        **dict.fromkeys(peers, of_peer | of_side([*of_targets])),
    }
