"""Detects early that a drill could not observe its cluster."""

from __future__ import annotations

from typing import TYPE_CHECKING

from raftfleet.cluster import check_access, without_status

from .messages import warn

if TYPE_CHECKING:
    from raftfleet.cluster import Control

__all__ = ["is_observable"]


def is_observable(control: Control) -> bool:
    """Return false if running nodes return no status, and waiting for them would not help.

    The next drill then ends immediately with the nodes' errors. Nodes that may still be starting
    get a warning instead, and the drill waits for them.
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
