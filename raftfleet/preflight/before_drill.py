"""Checks before a drill that the running nodes respond to status requests."""

from __future__ import annotations

from typing import TYPE_CHECKING

from raftfleet.cluster import check_access, without_status
from raftfleet.messages import warn

if TYPE_CHECKING:
    from raftfleet.cluster import Control

__all__ = ["is_observable"]


def is_observable(control: Control) -> bool:
    """Return whether the running nodes respond to status requests, or may soon do so.

    If not, their errors are stored in ``control.unobservable``, which ends the next drill
    immediately. Nodes that may still be starting only cause a warning.
    """
    silent = without_status(control.cluster)
    if silent is None:
        return True
    if silent.responded:  # a wrong TLS setting or password has a more precise error
        check_access(control, writes=False)
    if silent.final:
        control.unobservable = silent.reason
    else:
        warn(f"waiting for nodes that may still be starting: {silent.reason}")
    return not silent.final
