"""Reads a cluster's client endpoints from the inventory."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from .cluster_variables import cluster_variable

if TYPE_CHECKING:
    from collections.abc import Callable

    from raftfleet.workload.endpoints.settings import Endpoint

    from .connections import Connections
    from .fleet import Fleet

__all__ = ["endpoints_of", "report_endpoints"]

_VARIABLE = "raft_endpoints"


def endpoints_of(fleet: Fleet, connections: Connections) -> tuple[Endpoint, ...]:
    """Return the client endpoints of the selected cluster, without connecting to them.

    Raises `UsageError` if `raft_endpoints` is invalid, or differs between the nodes.
    """
    value, mark = cluster_variable(fleet, _VARIABLE)
    if value is None:
        return ()
    from raftfleet.workload.endpoints.settings import parse_endpoints  # noqa: PLC0415 - only for endpoints

    endpoints = parse_endpoints(
        value, fleet.system, fleet.inventory.hosts, fleet.system_folders[0], mark
    )
    return tuple(
        _with_transport(endpoint, fleet, connections) if endpoint.via else endpoint
        for endpoint in endpoints
    )


def report_endpoints(fleet: Fleet, connections: Connections, say: Callable[[str], None]) -> None:
    """Describe each client endpoint that drills would write to, for the output of `--plan`.

    ``say`` is a function that prints one line.
    """
    for endpoint in endpoints_of(fleet, connections):
        via = f" via {endpoint.via}" if endpoint.via else ""
        client = endpoint.client.__name__
        say(
            f"endpoint {endpoint.name}: writes and reads at {endpoint.shown_address}{via} ({client})"
        )


def _with_transport(endpoint: Endpoint, fleet: Fleet, connections: Connections) -> Endpoint:
    """Return the endpoint with the SSH connection to its `via` host, without opening it."""
    host = fleet.hosts.get(endpoint.via) or fleet.inventory.hosts[endpoint.via]
    evaluated = replace(host, variables=fleet.variables(host))
    return replace(endpoint, transport=connections.for_tunnels(evaluated))
