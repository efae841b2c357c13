"""Attributes a node's rejections to clients. A running drill and its verdict use the same rules.

Most counters and log lines do not name the client. A client is blamed only if it worked before the
fault, and if nothing indicates that it is served by another node.
"""

from typing import Final

lazy from raftfleet.features.clients.events import (
    Client,
    ClientsFound,
    Rejection,
    RejectionsChecked,
)

__all__ = ["ACCESS", "LOCAL", "QUIET", "READ_ONLY", "blamed_clients", "is_everywhere"]

READ_ONLY: Final = "read_only"
ACCESS: Final = "access"
LOCAL: Final = "local:"
"""The prefix of the program's name that a client on a node's host has in place of an address.

In a cluster of several hosts, `@` and the name of that host's node follow.
"""
QUIET: Final = 20.0
"""A client that has not been rejected for this many seconds no longer counts as trying."""
_SEGMENTS_PER_LOGIN: Final = 10
"""The data segments that a client sends at most for one denied login, including a TLS handshake."""


def blamed_clients(
    rejection: Rejection, found: ClientsFound, checked: RejectionsChecked
) -> list[Client]:
    """Return the clients that worked before the fault, and of which one or more is now rejected."""
    if rejection.address:
        clients = [client for client in found.clients if client.address == rejection.address]
    elif is_everywhere(rejection, checked):
        return []
    else:
        clients = [
            c for c in found.clients if rejection.node in checked.requests.get(c.address, ())
        ]
        if rejection.kind == READ_ONLY:
            clients = _possible_writers(clients, rejection.node, checked)
            if any(_tries_each_node(client, rejection, checked) for client in clients):
                return []
    return [client for client in clients if _is_blamed(client, rejection, found, checked)]


def _is_blamed(
    client: Client, rejection: Rejection, found: ClientsFound, checked: RejectionsChecked
) -> bool:
    """Apply the rule for the kind of rejection, and for whether the product names the client."""
    node, requests = rejection.node, checked.requests.get(client.address, {})
    here = requests.get(node, 0)
    avoids_leader = 2 * requests.get(checked.leader, 0) < here
    is_new_node = rejection.is_new and node not in client.nodes
    is_needed = checked.leader in {"", node}
    accepting = {name for name, logins in client.logins.items() if rejection.login in logins}
    match rejection:
        case Rejection(kind="read_only", address=""):
            # Another follower that it used can have rejected it before the fault.
            has_worked = {found.leader, node}.intersection(client.nodes) == {found.leader}
            return has_worked and avoids_leader and not is_needed
        case Rejection(kind="read_only"):
            return rejection.is_new and avoids_leader
        case Rejection(address=""):
            is_all_denied = rejection.count * _SEGMENTS_PER_LOGIN >= here
            return is_new_node and is_all_denied and 2 * here > sum(requests.values())
        case _ if rejection.login and client.logins:
            return is_needed and bool(accepting) and node not in accepting
        case _:
            return is_needed and is_new_node


def is_everywhere(rejection: Rejection, checked: RejectionsChecked) -> bool:
    """Return whether other nodes reject about as often, as they do for a check of every node."""
    return any(
        other.node != rejection.node
        and other.kind == rejection.kind
        and 2 * other.count > rejection.count
        for other in checked.rejections
    )


def _possible_writers(present: list[Client], node: str, checked: RejectionsChecked) -> list[Client]:
    """Leave out the clients that were only seen reading, if another one can be the writer.

    A client that also uses other followers is not that writer, because they would reject it too.
    """
    others = [c for c in present if c.address not in checked.harmless.get(node, ())]
    has_writer = any(checked.requests[c.address].keys() <= {node, checked.leader} for c in others)
    return others if has_writer or checked.suspects.get(node) else present


def _tries_each_node(client: Client, rejection: Rejection, checked: RejectionsChecked) -> bool:
    """Return whether a client that reaches the leader too can account for all rejections.

    With a single follower, that includes a health check that writes to every node.
    """
    requests = checked.requests[client.address]
    on_both = min(requests.get(checked.leader, 0), requests[rejection.node])
    is_plausible = checked.leader not in client.nodes or len(checked.followers) == 1
    return is_plausible and 2 * on_both > rejection.count
