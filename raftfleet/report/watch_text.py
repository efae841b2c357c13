"""The text of the `watches` line that follows the verdict."""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Sequence

    from raftfleet.analysis.watches import WatchSummary

__all__ = ["watch_line"]


def watch_line(drills: Sequence[WatchSummary]) -> str:
    """Describe what the watch clients of one or more drills received, and their longest stall."""
    worst = max(drills, key=lambda drill: drill.longest_stall)
    text = f"{sum(drill.received for drill in drills)} events, longest delivery stall {worst.longest_stall:.2f} s"
    if resumed := sum(drill.resumed for drill in drills):
        text += f", {resumed} {'reconnect' if resumed == 1 else 'reconnects'}"
    if restarted := sum(drill.restarted for drill in drills):
        text += (
            f" ({restarted} more could not resume)"
            if resumed
            else f", {restarted} could not resume"
        )
    return text
