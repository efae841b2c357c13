"""Runs a function for several nodes in parallel, or in parallel with other work."""

from __future__ import annotations

from contextlib import contextmanager
from typing import TYPE_CHECKING, Final, TypeVar

from raftfleet.errors import RaftfleetError
from raftfleet.util.threads import ThreadPool, catching, parallel_dict

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Iterator
    from concurrent.futures import Future

__all__ = ["meanwhile", "on_each"]

_FORKS: Final = 20

T = TypeVar("T")


@contextmanager
def meanwhile(work: Callable[[], T]) -> Iterator[Future[T]]:
    """Run ``work`` in a thread, and wait for it as the block ends. Only the future raises its error."""
    with ThreadPool(1, "meanwhile") as pool:
        yield pool.submit(work)


def on_each(names: Collection[str], act: Callable[[str], object]) -> dict[str, RaftfleetError]:
    """Call ``act(name)`` for all nodes in parallel. Return each `RaftfleetError` raised, by node."""
    results = parallel_dict(catching(RaftfleetError, act), names, limit=_FORKS)
    return {name: error for name, error in results.items() if isinstance(error, RaftfleetError)}
