"""Find the starts whose outcome is unknown, because the wait for the node ended before its timeout."""

from __future__ import annotations

from typing import TYPE_CHECKING

from raftfleet.journal import events as ev

if TYPE_CHECKING:
    from .processes import NodeProcess
    from .window import Window

__all__ = ["abandoned_wait"]

_SLACK = 0.5
"""The timeout of a wait starts slightly before the wait is recorded."""


def abandoned_wait(window: Window, process: NodeProcess) -> str:
    """Describe the last wait for a started process if no wait for it reached its timeout, or return "".

    A wait ends early if too few nodes are running for a quorum. The node has then not been given
    the time that it is allowed to take.
    """
    waits = {
        wait.wait: wait
        for wait in window.of(ev.WaitBegan)
        if wait.t >= process.began and process.node in wait.starting
    }
    text = ""
    for ended in window.of(ev.WaitEnded):
        if began := waits.get(ended.wait):
            waited = ended.t - began.t
            if waited >= began.timeout - _SLACK:
                return ""
            text = f"raftfleet stopped waiting for it after {waited:.0f} s of the {began.timeout:g} s allowed"
            text += f" (last seen: {ended.last_seen})" if ended.last_seen else ""
    return text
