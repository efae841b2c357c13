"""The checks of the hosts and the cluster that precede a run, a plan or a validation."""

from collections.abc import Callable, Mapping, Sequence

from raftfleet.domain.diagnosis import as_error, diagnoses_of
from raftfleet.drills.preflight.privileges import (
    by_reason,
    find_watchdogs,
    nodes_with_root_scripts,
    privileges_missing_for,
    unsupported_faults,
)
from raftfleet.errors import RaftfleetError, TaskError, UnreachableError
from raftfleet.project.playbook_kinds import acts_on_cluster, begins_with_drill, is_drill
from raftfleet.util.messages import warn
lazy from raftfleet.cluster import Control, MissingPrivilege, check_access, refusals
lazy from raftfleet.cluster.inspection.watchdogs import Watchdog
lazy from raftfleet.cluster.membership.unlisted import compare_membership
lazy from raftfleet.domain.cluster.cluster_state import ClusterState
lazy from raftfleet.drills.preflight.before_drill import is_observable
lazy from raftfleet.drills.preflight.one_cluster import require_one_cluster
lazy from raftfleet.drills.preflight.stop_signal import require_stop_signal
lazy from raftfleet.faults import injects_faults, stalls_nodes
lazy from raftfleet.playbook import Playbook
lazy from raftfleet.project.fleet import Fleet

lazy from .connections import Connections
lazy from .feature_run import FeatureRuns

__all__ = ["Preflight"]


class Preflight:
    """Checks whether playbooks can run. ``control`` connects to the hosts, so it is called late."""

    def __init__(
        self,
        fleet: Fleet,
        control: Callable[[], Control],
        features: Callable[[], FeatureRuns],
        connections: Connections,
    ) -> None:
        self._fleet, self._control, self._features = fleet, control, features
        self._connections = connections
        self.watchdogs: Mapping[str, Watchdog] = {}
        self.unsupported: Mapping[tuple[str, str], str] = {}
        """The result of `unsupported_faults` that `check_faults` has found."""

    @property
    def has_unsupported_faults(self) -> bool:
        """Whether `check_faults` has found a fault that a host does not support."""
        return bool(self.unsupported)

    def require_privileges(self, playbooks: Sequence[Playbook]) -> None:
        """Raise `TaskError` if the login user is missing a privilege, other than to read logs."""
        if self._rejected_logins(playbooks):
            return  # `check_faults` reports them
        if missing := [p for p in self.privileges_missing_for(playbooks) if p.use != "read"]:
            raise TaskError("\n".join(map(str, missing)), hint=missing[0].hint)

    def require_one_cluster(self, playbooks: Sequence[Playbook]) -> None:
        """Raise `UsageError` if playbooks would act on nodes that run as separate clusters.

        A drill needs no such check, because it starts only if all nodes agree on the leader.
        """
        if self._fleet.externally_managed and not begins_with_drill(playbooks):
            require_one_cluster(self._fleet, self._control)

    def require_stop_signal(self, signal: str) -> None:
        """Raise `UsageError` if a node's supervisor would replace the requested signal."""
        if self._fleet.externally_managed:
            require_stop_signal(self._control(), signal)

    def check_faults(self, playbooks: Sequence[Playbook]) -> None:
        """Warn about unsupported faults and watchdogs, and then call `check_failover`.

        A rejected SSH login is raised first. Each further check would repeat it, until the host's
        intrusion prevention blocks the controller.
        """
        if errors := self._rejected_logins(playbooks):
            raise as_error(diagnoses_of(errors), type(next(iter(errors.values()))))
        self.unsupported = self.unsupported_faults(playbooks)
        for why in [*by_reason(self.unsupported), *self.check_watchdogs(playbooks)]:
            warn(why)
        if not begins_with_drill(playbooks) or self._is_observable():
            try:
                self.check_failover(playbooks)
            except TaskError:  # a node that denies access only seems to be unable to fail over
                self._check_access()
                raise

    def _rejected_logins(self, playbooks: Sequence[Playbook]) -> dict[str, UnreachableError]:
        if not (begins_with_drill(playbooks) and self._fleet.hosts):
            return {}
        nodes, errors = self._control().cluster.names, self._connections.rejected_logins()
        return {name: errors[name] for name in nodes if name in errors}

    def _check_access(self) -> None:
        check_access(self._control(), writes=False)

    def _is_observable(self) -> bool:
        return not self._fleet.hosts or is_observable(self._control())

    def privileges_missing_for(self, playbooks: Sequence[Playbook]) -> list[MissingPrivilege]:
        """Return the privileges that the playbooks need but the login user is missing.

        An example is a sudo rule to stop the operator's systemd unit. Only nodes that raftfleet did
        not deploy need such rules, so the result is empty for other clusters.
        """
        if any(map(acts_on_cluster, playbooks)) and self._fleet.externally_managed:
            return privileges_missing_for(self._control(), playbooks)
        return []

    def nodes_with_root_scripts(self, playbooks: Sequence[Playbook]) -> list[str]:
        """Return the nodes on whose hosts the playbooks would run raftfleet's scripts as root."""
        is_external = any(map(acts_on_cluster, playbooks)) and self._fleet.externally_managed
        return nodes_with_root_scripts(self._control()) if is_external else []

    def unsupported_faults(self, playbooks: Sequence[Playbook]) -> Mapping[tuple[str, str], str]:
        """Return a mapping from (fault kind, node) to the reason why that fault cannot be injected.

        Only the faults that these playbooks use are checked.
        """
        return unsupported_faults(self._control, playbooks)

    def check_watchdogs(self, playbooks: Sequence[Playbook]) -> list[str]:
        """Return a warning for each host whose watchdog device could reboot it during these drills.

        A watchdog can fire when a drill kills or stalls its node. Only clusters that raftfleet did
        not deploy are checked. The devices are also stored in ``self.watchdogs``.
        """
        if not (any(map(is_drill, playbooks)) and self._fleet.externally_managed):
            return []
        self.watchdogs = find_watchdogs(self._control())
        if not any(stalls_nodes(playbook.modules) for playbook in playbooks):
            return []
        return [
            f"{watchdog}: if the node is killed or stalls, the kernel resets its host"
            for watchdog in self.watchdogs.values()
        ]

    def check_failover(self, playbooks: Sequence[Playbook]) -> ClusterState | None:
        """Raise `TaskError` before a drill if the cluster reports that it could not fail over now.

        Returns the cluster state that was observed. The check is skipped, and None is returned, if
        the playbooks inject no faults or if the product does not report whether it can fail over.
        """
        drills = list(filter(is_drill, playbooks))
        if not (drills and self._fleet.system.says_when_stuck):
            return None
        if not injects_faults(frozenset().union(*(drill.modules for drill in drills))):
            return None
        control = self._control()
        control.cluster.describe()
        control.look_at_reachable()
        compare_membership(control.cluster, self._fleet.command_to_add_hosts)
        control.check_failover(lambda: self._features().advice(control))
        return control.recorder.cluster_state

    def refusals(self) -> list[RaftfleetError]:
        """Send a test request to each node's API, and return errors such as a rejected login."""
        control = self._control()
        return refusals(control.system, control.accesses(), writes=True)
