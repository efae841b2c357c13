"""`FeatureRun`, through which a feature acts during a run, and the collection of all of them."""

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import AbstractContextManager, ExitStack, contextmanager, nullcontext
from dataclasses import replace

from msgspec import field

from raftfleet.audit import RuleSet, Target, collect, evaluate, load_rules
from raftfleet.cluster.api.node_tunnels import NodeTunnels
from raftfleet.features import provided_classes
from raftfleet.products import product_sections
from raftfleet.project.audit_settings import is_audit_enabled
from raftfleet.project.cluster_variables import cluster_names
from raftfleet.util.record import Record
from raftfleet.workload.participants import Participant, Participants
lazy from raftfleet.cluster import Control
lazy from raftfleet.domain.audit import Audit
lazy from raftfleet.drills.declaration import Declaration
lazy from raftfleet.drills.plan.dry_run import DryRun
lazy from raftfleet.drills.plan.dry_run_cluster import DryRunCluster
lazy from raftfleet.drills.time_limits import TimeLimit
lazy from raftfleet.errors import ExitCode
lazy from raftfleet.journal import Recorder
lazy from raftfleet.playbook import Playbook
lazy from raftfleet.project.fleet import Fleet
lazy from raftfleet.project.options import RunOptions
lazy from raftfleet.systems import Node, System
lazy from raftfleet.util.clock import Clock

lazy from .connections import Connections
lazy from .ctrl_c import SignalHandler
lazy from .related import RelatedClusters
lazy from .violations import FindViolations, IsUnproven

__all__ = ["FeatureRun", "FeatureRuns", "RunContext"]


class RunContext(Record, frozen=True):
    """The parts of a `Session` that features use."""

    fleet: Fleet
    related: RelatedClusters
    connections: Connections
    options: RunOptions
    signals: SignalHandler
    recorder: Recorder
    clock: Clock
    find_violations: FindViolations
    is_unproven: IsUnproven
    limits: tuple[Mapping[str, TimeLimit], Mapping[str, TimeLimit]] = ({}, {})
    _rules: dict[str, RuleSet] = field(default_factory=dict)
    _doomed: dict[str, str] = field(default_factory=dict)

    def audit_rules(self, system: System) -> RuleSet:
        """Return the audit's facts and rules for a product. They are loaded once per run."""
        if system.name not in self._rules:
            self._rules[system.name] = load_rules(system, self.fleet.system_folders)
        return self._rules[system.name]

    def why_doomed(self, control: Control, client: str) -> str:
        """Return why the cluster's configuration cannot serve a client during a fault, or "".

        ``client`` is "standard" or the name of a messaging client. The section `doomed_clients` of
        `product.yml` names the audit rules that show this. They are evaluated once per run.
        """
        declared = product_sections("doomed_clients").get(control.system.name, {})
        names = {*declared.get(client, ())} - {*cluster_names(self.fleet, "raft_ignore_findings")}
        if names and client not in self._doomed and is_audit_enabled(self.fleet):
            rules = self.audit_rules(control.system).only(lambda rule: rule.name in names)
            name, topology = self.related.selected_name, self.related.topology()
            facts = collect(Target(name=name, cluster=control.cluster, topology=topology), rules)
            self._doomed[client] = "; ".join(
                f"{finding.observations[0]}, so {finding.consequence}. "
                f"To run the client anyway, pass `--ignore-finding {finding.rule}`"
                for finding in evaluate(facts, rules).findings
            )
        return self._doomed.get(client, "")

    def node_tunnels(self, nodes: Sequence[Node]) -> NodeTunnels:
        """Return the SSH tunnels with which a client reaches each node through that node's host."""
        hosts = {n.name: replace(self.fleet.hosts[n.name], variables=n.variables) for n in nodes}
        return NodeTunnels(
            nodes,
            lambda node: self.connections.unconnected(hosts[node.name]),
            lambda: self.recorder.cluster_state,
        )


class FeatureRun:
    """One feature during one run. Each method does nothing unless it is overridden."""

    def __init__(self, run: RunContext) -> None:
        self.run = run

    def check(self) -> None:
        """Raise `UsageError` if the feature's settings are invalid. No host is contacted."""

    def check_access(self, control: Control) -> bool:
        """Test the login of clients that replace direct writes, and return whether there are any.

        `raftfleet init` calls this for a product without keys. Raises `UnreachableError`.
        """
        del control
        return False

    def omissions(self, control: Control) -> Iterable[str]:
        """Return what drills will not measure and what the user has to add, for `raftfleet init`."""
        del control
        return ()

    def obstacles(self, control: Control) -> Iterable[str]:
        """Return why the drills that `plan` has seen would inject no fault, for `--plan`."""
        del control
        return ()

    def describe(self, say: Callable[[str], None], *, rehearse: bool) -> Iterable[ExitCode]:
        """Print the feature's settings for `--plan`, and return an exit code for each obstacle."""
        del say, rehearse
        return ()

    def survey(self, warn: Callable[[str], None]) -> Iterable[str]:
        """Return the clients that `validate` runs, but `drill` only on request. Warn of omissions."""
        del warn
        return ()

    def watching(self, control: Control) -> AbstractContextManager[None]:
        """Return a context that lasts for a whole drill, a `--plan --live` or an audit.

        It begins before the first check of the cluster, and must not change any host.
        """
        del control
        return nullcontext()

    def observations(self) -> Mapping[str, str]:
        """Return what `watching` has seen so far, as labelled lines for a plan or an audit."""
        return {}

    def admit(self, control: Control, playbook: Playbook, predict: Callable[[], DryRun]) -> None:
        """Raise `TaskError` to refuse a drill before its first write or fault, also for `--plan`.

        ``predict`` returns the dry run of the playbook from the current cluster state.
        """

    def would_refuse(self, audit: Audit, playbook: Playbook, predict: Callable[[], DryRun]) -> bool:
        """Return whether `admit` would refuse a drill on the audited cluster. No host is contacted."""
        del audit, playbook, predict
        return False

    def advice(self, control: Control) -> str:
        """Return the cause and the fix for a cluster that is unhealthy or cannot fail over, or ""."""
        del control
        return ""

    def join(self, control: Control, drill: Declaration) -> Participant | None:
        """Return the feature's part in a drill that is about to start, if it has one."""
        del control, drill
        return None

    def plan(self, cluster: DryRunCluster, drill: Declaration) -> Participant | None:
        """Return a participant that describes that part with `DryRunCluster.note`."""
        del cluster, drill
        return None

    def between_playbooks(self) -> None:
        """Act after a playbook with a drill, if another playbook follows."""

    def remove_residue(self, control: Control, report: Callable[[str], None]) -> Iterable[ExitCode]:
        """Delete the data that interrupted runs left, and return an exit code for each attempt."""
        del control, report
        return ()


class FeatureRuns(list[FeatureRun]):
    """All features during one run."""

    def __init__(self, run: RunContext) -> None:
        super().__init__(feature(run) for feature in provided_classes("run", FeatureRun))

    def describe(self, say: Callable[[str], None], *, rehearse: bool) -> list[ExitCode]:
        """Print the features' settings for `--plan`, and return an exit code for each obstacle."""
        return [code for feature in self for code in feature.describe(say, rehearse=rehearse)]

    @contextmanager
    def watching(self, control: Control) -> Iterator[None]:
        """Let the features observe the cluster during the `with` block."""
        control.path.refresh()
        with ExitStack() as stack:
            for feature in self:
                stack.enter_context(feature.watching(control))
            yield

    def observations(self) -> dict[str, str]:
        """Return what the features have seen inside `watching`, as labelled lines."""
        return {label: text for each in self for label, text in each.observations().items()}

    def admit(self, control: Control, playbook: Playbook, predict: Callable[[], DryRun]) -> None:
        """Raise `TaskError` if a feature refuses the drill."""
        for feature in self:
            feature.admit(control, playbook, predict)

    def advice(self, control: Control) -> str:
        """Return the features' advice for a cluster that is unhealthy or cannot fail over, or ""."""
        return ". ".join(filter(None, (feature.advice(control) for feature in self)))

    def join(self, control: Control, drill: Declaration) -> Participants:
        """Return the parts that the features take in a drill."""
        return Participants(feature.join(control, drill) for feature in self)

    def plan(self, cluster: DryRunCluster, drill: Declaration) -> Participants:
        """Return the participants that describe those parts in a dry run."""
        return Participants(feature.plan(cluster, drill) for feature in self)

    def between_playbooks(self) -> None:
        """Notify each feature that a playbook with a drill has ended, and that another follows."""
        for feature in self:
            feature.between_playbooks()
