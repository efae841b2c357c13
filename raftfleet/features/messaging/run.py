"""Reads a cluster's messaging workloads from the inventory, and adds them to each drill."""

from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from typing import Final

from raftfleet.cluster.api.client_address import CLIENT_ADDRESS, CLIENT_VIA, clients_use_ssh
from raftfleet.cluster.api.settings import api_settings_of
from raftfleet.errors import ExitCode, UnreachableError, UsageError
from raftfleet.project.cluster_variables import cluster_variable, has_standard_client
from raftfleet.session.feature_run import FeatureRun
from raftfleet.systems.drivers import MissingLibraryError
from raftfleet.util.addresses import is_loopback
from raftfleet.util.messages import say
lazy from raftfleet.cluster import Control
lazy from raftfleet.drills.declaration import Declaration
lazy from raftfleet.drills.plan.dry_run_cluster import DryRunCluster
lazy from raftfleet.systems.protocol import Node
lazy from raftfleet.workload.connection_hints import is_rejection
lazy from raftfleet.workload.participants import Participant

lazy from .access import check_access
lazy from .participant import DrillMessaging
lazy from .plan import PlannedMessaging
lazy from .settings import Route, Selection, select_workloads
lazy from .workload.layout import describe, rate_of
lazy from .workload.residue import find_messaging_residue, remove_partitions
lazy from .workload.workers import Context

__all__ = ["MessagingRun"]

_SETTINGS: Final = "raft_messaging"
_CLIENTS: Final = "raft_messaging_clients"
_TLS_SETTINGS: Final = ("ca", "ca_file", "cert_file", "key_file", "server_name")


class MessagingRun(FeatureRun):
    """The messaging workloads of a session's cluster."""

    _rejection = ""
    _is_planned = False
    """Whether a planned drill can verify its data only with messages."""

    def selection(self, nodes: Sequence[Node] = ()) -> Selection:
        """Return the messaging workloads that drills run. Raises `UsageError` for invalid settings.

        ``nodes`` are the cluster's nodes, with the settings that were discovered on their hosts. If
        it is empty, the nodes are taken from the inventory.
        """
        return self._select(
            nodes, self._variable(_CLIENTS), everything=self.run.options.all_messaging
        )

    def _select(self, nodes: Sequence[Node], wanted: object, *, everything: bool) -> Selection:
        fleet = self.run.fleet
        return select_workloads(
            fleet.system,
            nodes or fleet.nodes,
            self._route,
            settings=self._variable(_SETTINGS),
            wanted=wanted,
            everything=everything,
            standard=has_standard_client(fleet),
            base=fleet.system_folders[0],
        )

    def _variable(self, name: str) -> object:
        return cluster_variable(self.run.fleet, name)[0]

    def _route(self, node: Node, number: int) -> Route:
        """Return how clients reach a node's port, according to the node's `api_*` variables."""
        ports = {port.name: port.number for port in self.run.fleet.system.ports(node)}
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
        given = str(node.variables.get(CLIENT_ADDRESS) or "")
        public = given or address or node.identity.address
        is_direct = not clients_use_ssh(node) and tunnel in {"", public}
        if options and (given or not is_direct):
            options = {"server_name": address or node.identity.address, **options}
        if is_direct:
            return Route(public, number, None, options, variables)
        host = replace(self.run.fleet.hosts[node.name], variables=node.variables)
        local = (given or address or "127.0.0.1") if settings.via == "ssh" else public
        transport = self.run.connections.for_tunnels(host)
        public = node.identity.address if is_loopback(public) else public
        # `api_via` alone does not redirect a library that finds the leaders by itself.
        tunnels = self.run.node_tunnels if node.variables.get(CLIENT_VIA) == "ssh" else None
        return Route(tunnel or local, number, transport, options, variables, public, tunnels)

    def check(self) -> None:
        """Raise `UsageError` if the messaging settings are invalid."""
        self.selection()

    def check_access(self, control: Control) -> bool:
        """Log in with each messaging client that drills run, and return whether one has access."""
        workloads = self.selection(control.cluster.settings.nodes).workloads
        for workload in workloads:
            try:
                check_access(workload, control.cluster)
            except UnreachableError as error:
                if not workload.is_skipped_for(error.message):
                    raise
                self._rejection = f"{error.message}. {error.hint}"
        return bool(workloads) and not self._rejection

    def omissions(self, control: Control) -> Iterator[str]:
        """Yield the library or, after `check_access`, the login that the standard client is missing."""
        del control
        with suppress(MissingLibraryError):  # `check_access` reports that of a required client
            reasons = [omitted.reason for omitted in self.selection().omitted if omitted.standard]
            for reason in filter(None, [*reasons, self._rejection]):
                yield f"drills will inject no fault, because they cannot send messages: {reason}"

    def obstacles(self, control: Control) -> Iterator[str]:
        """Yield the library or the login that keeps the planned drills from sending messages."""
        if self._is_planned:
            try:
                self.check_access(control)
            except UnreachableError as error:
                if is_rejection(error.message):  # any other error can be over when a drill starts
                    yield str(error)
            yield from self.omissions(control)

    def join(self, control: Control, drill: Declaration) -> Participant:
        """Return the drill's producers and consumers, which its tasks can also start."""
        selection = self.selection(control.cluster.settings.nodes)
        for workload in selection.workloads:
            if workload.optional and (reason := self.run.why_doomed(control, workload.name)):
                selection = selection.without(workload, reason, control.system)
        return DrillMessaging(selection, control, drill, self.run.signals.stop)

    def plan(self, cluster: DryRunCluster, drill: Declaration) -> Participant:
        """Return the planned steps of the producers and consumers."""
        self._is_planned |= drill.writes and not cluster.system.writes
        return PlannedMessaging(cluster, self.selection(cluster.nodes), drill)

    def survey(self, warn: Callable[[str], None]) -> list[str]:
        """Return the clients that run, if any of them is off by default."""
        selection = self.selection()
        for omitted in selection.omitted:
            if omitted.reason:
                warn(f"message delivery will not be tested: {omitted.reason}")
        optional = any(workload.optional for workload in selection.workloads)
        return [workload.name for workload in selection.workloads if optional]

    def describe(self, say: Callable[[str], None], *, rehearse: bool) -> Iterable[ExitCode]:
        """Print each messaging client, and whether drills would run it."""
        del rehearse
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
        return ()

    def remove_residue(self, control: Control, report: Callable[[str], None]) -> Iterator[ExitCode]:
        """Delete the topics and queues that earlier runs created and did not delete.

        Yields one exit code per run and messaging client, which shows whether the deletion
        succeeded.
        """
        del control
        try:
            workloads = self._select((), None, everything=True).workloads
        except UsageError as error:  # invalid settings must not keep the cluster from being healed
            say(f"the topics and queues of earlier runs were not checked: {error.message}")
            return
        runs, recorder, clock = self.run.options.runs, self.run.recorder, self.run.clock
        for run, workload, described in (
            find_messaging_residue(runs, workloads, recorder.cluster_state.cluster)
            if workloads
            else ()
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
