"""Reads a cluster's client endpoints from the inventory, and adds them to each drill."""

from collections.abc import Callable, Iterable, Iterator
from dataclasses import replace
from functools import partial

from raftfleet.errors import ExitCode, UsageError
from raftfleet.products import product_sections
from raftfleet.project.cluster_variables import cluster_variable, has_standard_client
from raftfleet.session.feature_run import FeatureRun
from raftfleet.util.messages import say, warn_once
from raftfleet.workload.participants import Participant, Participants
lazy from raftfleet.cluster import Control
lazy from raftfleet.drills.declaration import Declaration
lazy from raftfleet.drills.plan.dry_run_cluster import DryRunCluster
lazy from raftfleet.project.fleet import Fleet
lazy from raftfleet.session.connections import Connections

lazy from .domain import HINT_NOT_RUN
lazy from .participant import DrillEndpoints
lazy from .plan import PlannedEndpoints
lazy from .settings import Endpoint, EndpointSettings, parse_endpoints
lazy from .standard_client import Declared, StandardClient
lazy from .standard_participant import StandardParticipant
lazy from .workload.residue import find_endpoint_residue

__all__ = ["EndpointsRun", "endpoints_of"]

_VARIABLE = "raft_endpoints"
_STANDARD = "raft_standard_client"


class EndpointsRun(FeatureRun):
    """The client endpoints of a run's cluster."""

    @property
    def _endpoints(self) -> tuple[Endpoint, ...]:
        return endpoints_of(self.run.fleet, self.run.connections)

    def standard_client(self, drill: Declaration | None = None) -> StandardClient | None:
        """Return the product's standard client, if it is enabled and can take part in ``drill``."""
        fleet = self.run.fleet
        value, mark = cluster_variable(fleet, _STANDARD)
        if not has_standard_client(fleet):
            return None
        section = product_sections("standard_client").get(fleet.system.name)
        # The client could neither verify nor delete its keys on a cluster that stays down.
        ends_down = drill and (drill.leaves == "down" or "restores" in drill.expects)
        if ends_down or not (
            section and (fleet.system.driver or section.get("publishes") in fleet.system.messaging)
        ):
            return None
        name, taken = "client", {endpoint.name for endpoint in self._endpoints}
        while name in taken:
            name = f"standard-{name}"
        settings = EndpointSettings(name, value if isinstance(value, dict) else {}, mark)
        with_transport = partial(_with_transport, fleet=fleet, connections=self.run.connections)
        return StandardClient(
            Declared(**section), settings, fleet, with_transport, self.run.node_tunnels
        )

    def check(self) -> None:
        """Raise `UsageError` if `raft_endpoints` or `raft_standard_client` is invalid."""
        endpoints_of(self.run.fleet, self.run.connections)
        self.standard_client()

    def omissions(self, control: Control) -> Iterator[str]:
        """Yield what the standard client is missing, such as its library or a replicated topic."""
        client = self.standard_client()
        if client and (obstacle := client.obstacle(control.nodes) or self._why_doomed(control)):
            yield f"drills will not measure the standard client's outage, because {obstacle}"

    def _why_doomed(self, control: Control) -> str:
        return self.run.why_doomed(control, "standard")

    def describe(self, say: Callable[[str], None], *, rehearse: bool) -> Iterable[ExitCode]:
        """Print each client endpoint that drills would write to."""
        del rehearse
        for endpoint in self._endpoints:
            via = f" via {endpoint.via}" if endpoint.via else ""
            where = f"{endpoint.shown_address}{via} ({endpoint.client.__name__})"
            say(f"endpoint {endpoint.name}: writes and reads at {where}")
        return ()

    def join(self, control: Control, drill: Declaration) -> Participant | None:
        """Return the writers of the endpoints, if there are any and the drill requests writes."""
        endpoints, client = self._endpoints, self.standard_client(drill)
        if not (drill.writes and (endpoints or client)):
            return None
        stop = self.run.signals.stop
        warn = partial(self._warn_of_unchecked_limit, drill)
        doom = partial(self._why_doomed, control)
        standard = StandardParticipant(client, control, drill, stop, warn, doom) if client else None
        if not endpoints:
            return standard
        return Participants(
            [standard, DrillEndpoints(endpoints, control, stop, keep_data=drill.keep_data)]
        )

    def plan(self, cluster: DryRunCluster, drill: Declaration) -> Participant | None:
        """Return the planned steps of the endpoints, if the drill would write through any."""
        names = [endpoint.name for endpoint in self._endpoints]
        if client := self.standard_client(drill):
            if not (obstacle := client.obstacle(self.run.fleet.nodes)):
                names.insert(0, client.name)
            elif drill.writes and client.is_configured(self.run.fleet.nodes):
                self._warn_of_unchecked_limit(drill, obstacle)
        if not (names and drill.writes and cluster.system.writes):
            return None
        return PlannedEndpoints(cluster, names, keep_data=drill.keep_data)

    def _warn_of_unchecked_limit(self, drill: Declaration, reason: str) -> None:
        """Warn that the configured standard client cannot run, if a limit applies to its outage."""
        if "outage" in {*drill.stated, *(limit.what for limit in self.run.options.percentiles)}:
            warn_once(
                "`max_outage` cannot be checked, so the verdict cannot be PASS. "
                f"The standard client does not run: {reason}. Next: {HINT_NOT_RUN}"
            )

    def remove_residue(self, control: Control, report: Callable[[str], None]) -> Iterator[ExitCode]:
        """Delete the test keys that earlier runs wrote through client endpoints, such as a proxy.

        Yields one exit code per attempted deletion, which shows whether it succeeded.
        """
        try:
            endpoints = self._endpoints
            if client := self.standard_client():
                nodes, leaders = control.nodes, control.recorder.cluster_state.leaders()
                leader = next(iter(leaders.values()), "")
                endpoints += () if client.obstacle(nodes) else (client.endpoint(nodes, leader),)
        except (
            UsageError
        ) as error:  # an invalid endpoint must not keep the cluster from being healed
            say(f"keys written through endpoints were not checked: {error.message}")
            return
        cluster = control.recorder.cluster_state.cluster
        for residue in find_endpoint_residue(self.run.options.runs, endpoints, cluster):
            keys = f"the keys that run {residue.run} had written through endpoint {residue.endpoint.name}"
            if reason := self.run.recorder.record(residue.remove()).reason:
                say(f"could not remove {keys}: {reason}")
            else:
                report(f"removed {keys}")
            yield ExitCode.TASK_FAILED if reason else ExitCode.PASSED


def endpoints_of(fleet: Fleet, connections: Connections) -> tuple[Endpoint, ...]:
    """Return the client endpoints of the selected cluster, without connecting to them.

    Raises `UsageError` if `raft_endpoints` is invalid, or differs between the nodes.
    """
    value, mark = cluster_variable(fleet, _VARIABLE)
    if value is None:
        return ()
    endpoints = parse_endpoints(
        value, fleet.system, fleet.inventory.hosts, fleet.system_folders[0], mark
    )
    return tuple(_with_transport(endpoint, fleet, connections) for endpoint in endpoints)


def _with_transport(endpoint: Endpoint, fleet: Fleet, connections: Connections) -> Endpoint:
    """Return the endpoint with the SSH connection to its `via` host, without opening it."""
    if not endpoint.via:
        return endpoint
    host = fleet.hosts.get(endpoint.via) or fleet.inventory.hosts[endpoint.via]
    evaluated = replace(host, variables=fleet.variables(host))
    return replace(endpoint, transport=connections.for_tunnels(evaluated))
