"""Adds a `ViolationWatcher` to each drill."""

from raftfleet.domain.log_rules import LogVerdict
from raftfleet.drills.log_analysis import known_defects_of
from raftfleet.errors import UsageError
from raftfleet.project.cluster_variables import cluster_names, cluster_switch
from raftfleet.session.feature_run import FeatureRun
lazy from raftfleet.cluster import Control
lazy from raftfleet.drills.declaration import Declaration

lazy from .participant import ViolationWatcher

__all__ = ["ViolationsRun"]


class ViolationsRun(FeatureRun):
    """Reports violations before the verdict does."""

    _latest: ViolationWatcher | None = None

    def check(self) -> None:
        """Raise `UsageError` if `raft_fail_fast` or the name of a defect is invalid."""
        self._fails_fast()
        fleet = self.run.fleet
        for variable in ("known_defects", "accepted_defects"):
            for name in cluster_names(fleet, variable):
                rules = fleet.system.logs.rules() if fleet.system.logs else ()
                defects = [rule.name for rule in rules if rule.judge is LogVerdict.PROBLEM]
                defects = [*dict.fromkeys((*defects, *known_defects_of(fleet.system.name)))]
                if name not in defects:
                    raise UsageError(
                        f"`{variable}`: {fleet.system.name} has no defect {name!r}",
                        hint=f"choose from {', '.join(defects)}" if defects else "remove the entry",
                    )

    def _fails_fast(self) -> bool:
        return cluster_switch(self.run.fleet, "raft_fail_fast", default=False)

    def join(self, control: Control, drill: Declaration) -> ViolationWatcher | None:
        """Return the drill's watcher. An observed procedure has its own alerts instead."""
        if not drill.run_kind.controls_faults:
            return None
        self._latest = ViolationWatcher(
            control.cluster,
            self.run.signals,
            self.run.find_violations,
            fails_fast=self._fails_fast(),
        )
        return self._latest

    def between_playbooks(self) -> None:
        """Report the violations that only the end of the previous drill has proved."""
        watcher, self._latest = self._latest, None
        if watcher and not self._fails_fast():  # which has already evaluated that drill
            watcher.evaluate()
