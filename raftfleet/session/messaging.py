"""Reads a cluster's messaging workloads from the inventory, and removes their residue."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Final

from raftfleet.cluster.api.settings import api_settings_of
from raftfleet.errors import ExitCode, UsageError
from raftfleet.workload.messaging.layout import describe, rate_of
from raftfleet.workload.messaging.residue import find_messaging_residue, remove_partitions
from raftfleet.workload.messaging.settings import Route, Selection, select_workloads
from raftfleet.workload.messaging.workers import Context

from .cluster_variables import cluster_variable
from .messages import say

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Sequence

    from raftfleet.clock import Clock
    from raftfleet.journal import Recorder
    from raftfleet.systems.protocol import Node

    from .connections import Connections
    from .fleet import Fleet
    from .options import RunOptions

__all__ = ["SessionMessaging"]

_SETTINGS: Final = "raft_messaging"
_CLIENTS: Final = "raft_messaging_clients"
_TLS_SETTINGS: Final = ("ca", "ca_file", "cert_file", "key_file", "server_name")


class SessionMessaging:
    """The messaging workloads of a session's cluster."""

    def __init__(self, fleet: Fleet, connections: Connections, options: RunOptions) -> None:
        self._fleet = fleet
        self._connections = connections
        self._options = options

    def selection(self, nodes: Sequence[Node] = ()) -> Selection:
        """Return the messaging workloads that drills run. Raises `UsageError` for invalid settings.

        ``nodes`` are the cluster's nodes, with the settings that were discovered on their hosts. If
        it is empty, the nodes are taken from the inventory.
        """
        return self._select(nodes, self._variable(_CLIENTS), everything=self._options.all_messaging)

    def _select(self, nodes: Sequence[Node], wanted: object, *, everything: bool) -> Selection:
        fleet = self._fleet
        return select_workloads(
            fleet.system,
            nodes or fleet.nodes,
            self._route,
            settings=self._variable(_SETTINGS),
            wanted=wanted,
            everything=everything,
            base=fleet.system_folders[0],
        )

    def _variable(self, name: str) -> object:
        return cluster_variable(self._fleet, name)[0]

    def _route(self, node: Node, number: int) -> Route:
        """Return how clients reach a node's port, according to the node's `api_*` variables."""
        ports = {port.name: port.number for port in self._fleet.system.ports(node)}
        name = next((name for name in ports if ports[name] == number), "")
        settings = api_settings_of(node, ports)
        options: dict[str, object] = {}
        if name in settings.tls_ports(ports):
            options = {key: value for key in _TLS_SETTINGS if (value := getattr(settings, key))}
            options |= {"tls": True} if settings.verify else {"tls": True, "verify": False}
        variables = {key: f"api_{key}" for key in _TLS_SETTINGS} | {
            "tls_on": f"api_scheme: {{{name}: https}}",
            "tls_off": f"api_scheme: {{{name}: http}}",
        }
        variables = variables if name else {}  # they apply only to the product's own ports
        address, number = settings.address, settings.ports.get(name, number)
        tunnel = "" if name in settings.ports else settings.tunnels.get(name, "")
        if settings.via != "ssh" and tunnel in {"", address or node.identity.address}:
            return Route(address or node.identity.address, number, None, options, variables)
        host = replace(self._fleet.hosts[node.name], variables=node.variables)
        if options:
            options = {"server_name": address or node.identity.address, **options}
        transport = self._connections.for_tunnels(host)
        return Route(tunnel or address or "127.0.0.1", number, transport, options, variables)

    def report(self, say: Callable[[str], None]) -> None:
        """Describe each messaging client and whether drills would run it, for `--plan`.

        ``say`` is a function that prints one line.
        """
        selection = self.selection()
        for workload in selection.workloads:
            plan = describe(workload, "raftfleet-", list(workload.addresses))
            say(
                f"messaging {workload.name}: {rate_of(workload, plan):g} messages a second through "
                f"{', '.join(workload.servers)}; partitions: {len(plan.partitions)}; {plan.settings}"
            )
        for omitted in selection.omitted:
            if omitted.reason:
                say(f"messaging {', '.join(omitted.workloads)}: not run; {omitted.reason}")

    def remove_residue(
        self, recorder: Recorder, clock: Clock, report: Callable[[str], None]
    ) -> Iterator[ExitCode]:
        """Delete the topics and queues that earlier runs created and did not delete.

        Yields one exit code per run and messaging client, which shows whether the deletion
        succeeded.
        """
        try:
            workloads = self._select((), None, everything=True).workloads
        except UsageError as error:  # invalid settings must not keep the cluster from being healed
            say(f"the topics and queues of earlier runs were not checked: {error.message}")
            return
        runs = self._options.runs
        for run, workload, described in (
            find_messaging_residue(runs, workloads) if workloads else ()
        ):
            what = f"the {workload.name} topics and queues of run {run}"
            reason = "no node is running"
            if recorder.cluster_state.live():
                context = Context(workload, described.prefix, recorder, clock)
                removed = remove_partitions(context, described.subscriptions, [*workload.addresses])
                reason = recorder.record(removed).reason
            if reason:
                say(f"could not remove {what}: {reason}")
            else:
                report(f"removed {what}")
            yield ExitCode.TASK_FAILED if reason else ExitCode.PASSED
