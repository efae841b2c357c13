"""Runs a function for several nodes in parallel."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from raftfleet.errors import RaftfleetError
from raftfleet.util.threads import catching, parallel_dict

if TYPE_CHECKING:
    from collections.abc import Callable, Collection

__all__ = ["on_each"]

_FORKS: Final = 20


def on_each(names: Collection[str], act: Callable[[str], object]) -> dict[str, RaftfleetError]:
    """Call ``act(name)`` for all nodes in parallel. Return each `RaftfleetError` raised, by node."""
    results = parallel_dict(catching(RaftfleetError, act), names, limit=_FORKS)
    return {name: error for name, error in results.items() if isinstance(error, RaftfleetError)}
