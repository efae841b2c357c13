"""Runs a function for several nodes in parallel."""

from __future__ import annotations

from concurrent.futures import ThreadPoolExecutor
from typing import TYPE_CHECKING, Final

from raftfleet.errors import RaftfleetError

if TYPE_CHECKING:
    from collections.abc import Callable, Collection

__all__ = ["on_each"]

_FORKS: Final = 20


def on_each(names: Collection[str], act: Callable[[str], object]) -> dict[str, RaftfleetError]:
    """Call ``act(name)`` for all nodes in parallel. Return each `RaftfleetError` raised, by node."""
    failed: dict[str, RaftfleetError] = {}
    with ThreadPoolExecutor(min(_FORKS, len(names) or 1), "cluster") as pool:
        for name, future in {name: pool.submit(act, name) for name in names}.items():
            try:
                future.result()
            except RaftfleetError as error:
                failed[name] = error
    return failed
