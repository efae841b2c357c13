"""Predicts a drill just before it starts, so that it is refused before its first fault."""

from __future__ import annotations

from functools import cache
from typing import TYPE_CHECKING

from raftfleet.cluster.inspection.watchdogs import HostResetError
from raftfleet.plan.dry_run import DryRun, dry_run
from raftfleet.plan.dry_run_cluster import is_predictable
from raftfleet.project.playbook_kinds import is_shipped

from .privileges import unsupported_faults

if TYPE_CHECKING:
    from collections.abc import Callable

    from raftfleet.cluster import RaftView
    from raftfleet.plan.dry_run import Session as DryRunSession
    from raftfleet.playbook import Playbook
    from raftfleet.project.shipped_drills import Step

__all__ = ["dry_run_first"]


def dry_run_first(
    session: DryRunSession,
    step: Step,
    playbook: Playbook,
    view: RaftView,
    *,
    check_support: bool,
) -> Callable[[], DryRun]:
    """Do a dry run of the drill that is about to start, to find problems before any fault.

    If a safety check (such as the quorum check) would refuse one of the drill's faults, its
    error is raised now. If the hosts support none of the faults, the drill is marked as
    inconclusive. That is checked only if ``check_support`` is true.

    Returns a function that supplies the dry run. An unpredictable playbook gets one only on demand.
    """
    # The tasks of `import_tasks` are already included in `modules`.
    predictable = is_predictable(playbook.modules - {"import_tasks"})
    # Check again, because an earlier playbook of this run may have installed the missing tools.
    unsupported = (
        unsupported_faults(session.control, [playbook]) if check_support and predictable else {}
    )

    @cache
    def predict() -> DryRun:
        state = session.recorder.cluster_state
        return next(dry_run(session, [step], view, unsupported, state, supervised=True))

    if not (predictable or (session.watchdogs and is_shipped(playbook))):
        return predict
    plan = predict()
    if plan.refused and (predictable or isinstance(plan.refused, HostResetError)):
        raise plan.refused
    if predictable and plan.skipped and not any(action.harm for action in plan.actions):
        for reason in plan.inconclusive_reasons:
            session.control().declare_inconclusive(reason)
    return predict
