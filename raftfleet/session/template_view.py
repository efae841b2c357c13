"""Provides the cluster state that templates see as `raft`."""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from raftfleet.cluster import Control, RaftView

__all__ = ["current_view"]


def current_view(control: Control) -> RaftView:
    """Return the current cluster state, with its leaders if they can be expected.

    Only drills observe the nodes continuously, so other plays query them first. If there is no
    leader although this run has no active fault, it waits for one election.
    """
    if control.recorder.cluster_state.drill is None:
        control.look_at_reachable()
    view = control.view_for_templates()
    undisturbed = not (control.stopped or control.recorder.cluster_state.faults)
    can_elect = "leaders" not in control.system.inapplicable and len(view.up) > len(view.down)
    if None in view.leaders.values() and undisturbed and can_elect:
        control.waits.leaders(control.reaction)
        return control.view
    return view
