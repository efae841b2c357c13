"""Reads a cluster's client endpoints from the inventory."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from raftfleet.errors import UsageError
from raftfleet.inventory import mark_of
from raftfleet.unavailable import Unavailable

if TYPE_CHECKING:
    from collections.abc import Iterator

    from raftfleet.workload.endpoints.settings import Endpoint

    from .session import Session

__all__ = ["describe_endpoints", "endpoints_of"]

_VARIABLE = "raft_endpoints"


def endpoints_of(session: Session) -> tuple[Endpoint, ...]:
    """Return the client endpoints of a session's cluster, without connecting to them.

    Raises `UsageError` if `raft_endpoints` is invalid, or differs between the nodes.
    """
    fleet = session.fleet
    values = {
        name: value
        for name, host in fleet.hosts.items()
        if (value := fleet.variables(host).get(_VARIABLE)) is not None
    }
    if not values:
        return ()
    from raftfleet.workload.endpoints.settings import parse_endpoints  # noqa: PLC0415 - only for endpoints

    (first, value), *others = values.items()
    for other, other_value in others:
        if other_value != value and not isinstance(value, Unavailable):
            raise UsageError(
                f"`{_VARIABLE}` differs between the nodes {first} and {other}",
                hint=f"set it once, in the variables of the inventory group {fleet.group}",
            )
    mark = mark_of(fleet.hosts[first].variables.get(_VARIABLE))
    endpoints = parse_endpoints(
        value, fleet.system, fleet.inventory.hosts, fleet.system_folders[0], mark
    )
    return tuple(
        _with_transport(endpoint, session) if endpoint.via else endpoint for endpoint in endpoints
    )


def describe_endpoints(session: Session) -> Iterator[str]:
    """Yield a line for `--plan` about each client endpoint through which drills would write."""
    for endpoint in endpoints_of(session):
        via = f" via {endpoint.via}" if endpoint.via else ""
        client = endpoint.client.__name__
        yield f"endpoint {endpoint.name}: writes and reads at {endpoint.shown_address}{via} ({client})"


def _with_transport(endpoint: Endpoint, session: Session) -> Endpoint:
    """Return the endpoint with the SSH connection to its `via` host, without opening it."""
    fleet = session.fleet
    host = fleet.hosts.get(endpoint.via) or fleet.inventory.hosts[endpoint.via]
    evaluated = replace(host, variables=fleet.variables(host))
    return replace(endpoint, transport=session.connections.unconnected(evaluated))
