"""Does work side by side, each part in a process of its own."""

from __future__ import annotations

import os
import pickle
import threading
from collections import deque
from typing import TYPE_CHECKING, Any, TypeVar

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator

__all__ = ["can_fork", "in_parallel"]

Item = TypeVar("Item")
Result = TypeVar("Result")


def can_fork() -> bool:
    """Whether a copy of this process can go on by itself, and there is a processor for it."""
    return threading.active_count() == 1 and len(os.sched_getaffinity(0)) > 1


def in_parallel(items: Iterable[Item], work: Callable[[Item], Result]) -> Iterator[Result]:
    """Yield the result of ``work`` for each item, in order, while later items are being made.

    Each process sees everything as it was when its item was made.
    """
    most = len(os.sched_getaffinity(0))
    running: deque[tuple[int, int]] = deque()
    try:
        for item in items:
            running.append(_begin(item, work))
            if len(running) >= most:
                yield _result(*running.popleft())
        while running:
            yield _result(*running.popleft())
    finally:
        for pid, answer in running:
            os.close(answer)  # writing ends it
            os.waitpid(pid, 0)


def _begin(item: Item, work: Callable[[Item], Result]) -> tuple[int, int]:
    """Start the work; return the process and where its result can be read."""
    answer, end = os.pipe()
    pid = os.fork()
    if pid:
        os.close(end)
        return pid, answer
    try:
        os.close(answer)
        with os.fdopen(end, "wb") as file:
            try:
                said = pickle.dumps((work(item), None))
            except Exception as error:  # noqa: BLE001 - raised where the result is read
                said = pickle.dumps((None, error))
            file.write(said)
    finally:
        os._exit(0)


def _result(pid: int, answer: int) -> Any:
    with os.fdopen(answer, "rb") as file:
        said = file.read()
    os.waitpid(pid, 0)
    if not said:
        raise ChildProcessError("a worker process exited before it had finished judging a drill")
    result, error = pickle.loads(said)  # noqa: S301 - from a copy of this process
    if error is not None:
        raise error
    return result
