"""`DryRunControl` replaces the `Control` of a real cluster in a dry run, and contacts no host."""

from collections.abc import Collection, Iterator, Mapping, Sequence
from contextlib import contextmanager
from typing import Any

from raftfleet.cluster.consent import Consent, Disruption, Unrestricted, quorum_loss
from raftfleet.cluster.process.after_start import after_start_obstacle, host_undo_warning
from raftfleet.cluster.related.client_path import PathFinder
from raftfleet.cluster.related.other_clusters import OtherClusters
from raftfleet.errors import PrerequisiteError, RaftfleetError, TaskError, UnreachableError
from raftfleet.util.reasons import FaultSkipped
lazy from raftfleet.cluster import RaftView
lazy from raftfleet.cluster.inspection.watchdogs import Watchdog
lazy from raftfleet.cluster.live_control import LiveControl
lazy from raftfleet.transport.protocol import Transport

from .faults import DryRunHostFaults, DryRunNodes
from .members import DryRunMembers
from .operations import DryRunOperations
from .triggers import DryRunTriggers
from .unassisted import DryRunUnassisted
from .upgrades import DryRunUpgrades
from .waits import DryRunWaits
from .writes import DryRunWrites
lazy from .dry_run_cluster import DryRunCluster

__all__ = ["DryRunControl"]


class _DryRunConsent:
    """Collects the disruptions of a dry run, and refuses none. ``real`` is the run's `Consent`."""

    def __init__(self) -> None:
        self.real: Consent = Unrestricted()
        self.disruptions: list[Disruption] = []

    def covers(self, disruption: Disruption) -> bool:
        return self.real.covers(disruption)

    def require(self, *disruptions: Disruption) -> None:
        self.disruptions += disruptions


class DryRunControl:
    """Implements `raftfleet.cluster.TaskControl` on the predicted state in ``model``.

    ``limit`` lists the nodes that tasks are allowed to change (None for all nodes).
    """

    def __init__(
        self,
        model: DryRunCluster,
        limit: tuple[str, ...] | None = None,
        unsupported: Mapping[tuple[str, str], str] | None = None,
        watchdogs: Mapping[str, Watchdog] | None = None,
    ) -> None:
        self.model, self.limit, self.system, self.nodes = model, limit, model.system, model.nodes
        self.in_drill = False
        self.path = PathFinder()
        self.consent = _DryRunConsent()
        self.waits = DryRunWaits(model)
        self.cluster = DryRunNodes(model, lambda name: self.upgrades.harm(name))  # noqa: PLW0108
        self.upgrades: DryRunUpgrades = DryRunUpgrades(model, self.waits, self.cluster.start)
        self.host_faults = DryRunHostFaults(model, unsupported or {}, watchdogs or {})
        self.members = DryRunMembers(model, self.cluster)
        self.writes = DryRunWrites(model, self.waits)
        self.triggers = DryRunTriggers(model)
        self.operations = DryRunOperations(model)
        self.other_clusters: OtherClusters[DryRunControl] = OtherClusters(self, is_real=False)
        self.unassisted = DryRunUnassisted(
            model, lambda name: self.other_clusters.control(name).model
        )
        self.node, self.require_quorum = model.node, model.require_quorum
        self.start, self.wipe = self.cluster.start, self.cluster.wipe
        self.stop_dcs_members = self.cluster.stop_dcs_members
        self.change_member = self.members.change

    @property
    def view(self) -> RaftView:
        """The predicted cluster state after the steps so far."""
        return self.model.view

    @property
    def guarded(self) -> bool:
        """Whether faults that would break the quorum are refused."""
        return self.model.guarded

    @property
    def undoes_faults(self) -> bool:
        """Whether the drill undoes its faults when it ends."""
        return self.model.undoes_faults

    @property
    def live(self) -> LiveControl:
        """Raise `UnreachableError`, because a dry run does not connect to hosts."""
        raise self._needs_connection("the hosts")

    @property
    def stopped(self) -> tuple[str, ...]:
        """The nodes that are down."""
        return self.view.down

    @property
    def removed(self) -> tuple[str, ...]:
        """The nodes that were removed from the cluster and have not become voters again."""
        return tuple(name for name in self.model.members if name in self.members.removed)

    def variables(self) -> dict[str, Any]:
        """Return the predicted cluster state as the value of the playbook variable ``raft``."""
        return {**self.view.variables(), "imagined": True}

    def look(self) -> RaftView:
        """Return the predicted cluster state after the steps so far."""
        return self.view

    def look_at_reachable(self) -> dict[str, RaftfleetError]:
        """Return no errors, because a dry run assumes that every host is reachable."""
        return {}

    def transport(self, name: str) -> Transport:
        """Raise `UnreachableError`, because a dry run does not connect to hosts."""
        raise self._needs_connection(name)

    def _needs_connection(self, target: str) -> UnreachableError:
        return UnreachableError(
            f"`--plan` cannot predict the task {self.model.task!r}, which needs a connection to {target}: `--plan` does not connect to hosts",
            hint="the task needs no change, and runs normally without `--plan`",
        )

    def nodes_of_other_users(self, _user: str) -> dict[str, str]:
        """Return ``{}``, because a dry run assumes that no node belongs to another user."""
        return {}

    @contextmanager
    def drill_safety(self, *, guarded: bool, undoes_faults: bool) -> Iterator[None]:
        """Apply a drill's safety settings to the simulated faults inside a `with` block."""
        self.model.guarded, self.model.undoes_faults = guarded, undoes_faults
        try:
            yield
        finally:
            self.model.guarded = self.model.undoes_faults = False

    def check_quorum(self, nodes: Sequence[str]) -> None:
        """Raise `TaskError` if losing these nodes would break the quorum during a drill.

        Outside a drill, and with `allow_quorum_loss`, the loss only needs consent.
        """
        if self.guarded:
            with self.model.noting_refusal():
                self.require_quorum(nodes)
            return
        try:
            self.require_quorum(nodes)
        except TaskError:
            self.consent.require(quorum_loss([*self.view.down, *nodes]))

    def check_restart(self) -> None:
        """Raise `PrerequisiteError` if raftfleet could not make a node ready again after a restart.

        Some products need an action after each start, such as unsealing. If the hosts cannot
        perform that action on their own, a warning is added to the plan.
        """
        if obstacle := after_start_obstacle(self.system, self.nodes):
            raise PrerequisiteError(obstacle)
        if warning := host_undo_warning(self.system, self.nodes):
            self.model.supervision.warn(warning)

    def acquire_lock(self) -> None:
        """Do nothing, because a dry run does not need to lock the cluster against other runs."""

    def keep_down(self, _names: Collection[str]) -> bool:
        """Return False, because a dry run has no automatic restarts to cancel."""
        return False

    def declare_inconclusive(self, reason: str) -> bool:
        """Record in the dry run's plan why the drill would be inconclusive, and return True."""
        self.model.inconclusive_reasons.append(reason)
        if isinstance(reason, FaultSkipped):
            self.model.note("all", does := f"skip the {reason.fault}", summary=does)
        else:
            self.model.note("all", f"inconclusive: {reason}")
        return True
