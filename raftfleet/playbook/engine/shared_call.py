"""One call of a module for all hosts of a task, for modules that have `run_all`."""

from __future__ import annotations

import threading
from contextlib import contextmanager
from typing import TYPE_CHECKING, Any, Final

from raftfleet.errors import InterruptedRun
from raftfleet.record import Record

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

    from raftfleet.playbook.module import ModuleContext, Result, RunsForAllHosts

__all__ = ["SharedCall"]

_POLL: Final = 0.2  # seconds between two looks at whether the run was interrupted


class _Call(Record, eq=False):
    """One host's call and its result."""

    module: RunsForAllHosts
    arguments: Mapping[str, Any]
    context: ModuleContext
    result: Result | None = None
    error: BaseException | None = None


class SharedCall:
    """Collects the calls of one task's hosts; at most ``max_parallel`` of their threads run at a time.

    A call waits for every other host that may still call: one whose condition does not hold, or
    whose loop has ended, leaves. The last one to come or go lets them all begin.
    """

    def __init__(self, hosts: int, max_parallel: int) -> None:
        self._expected = hosts
        self._at_once = max_parallel
        self._present = 0
        self._waiting: list[_Call] = []
        self._work: list[threading.Thread] = []
        self._changed = threading.Condition()

    @contextmanager
    def host(self) -> Iterator[None]:
        """Count a host as running while inside."""
        with self._changed:
            self._expected -= 1
            self._present += 1
        try:
            yield
        finally:
            with self._changed:
                self._present -= 1
                self._changed.notify_all()

    def run(
        self, module: RunsForAllHosts, arguments: Mapping[str, Any], context: ModuleContext
    ) -> Result:
        """Run the module for this host in one call with the others."""
        call = _Call(module, arguments, context)
        with self._changed:
            self._waiting.append(call)
            self._changed.notify_all()
            while call in self._waiting and not self._complete:
                if context.stopping():
                    raise InterruptedRun("the run was interrupted")
                self._changed.wait(_POLL)
            if call in self._waiting:
                calls_ready, self._waiting = self._waiting, []
                for calls in _by_module(calls_ready):
                    # In another thread, so that every host continues as soon as it has its result.
                    work = threading.Thread(target=self._run, args=(calls,), daemon=True)
                    self._work.append(work)
                    work.start()
            while call.result is None:
                if call.error is not None:
                    raise call.error
                self._changed.wait()
        return call.result

    def finish(self) -> None:
        """Wait until the module has cleaned up, which is after the last result."""
        for work in self._work:
            work.join()

    @property
    def _complete(self) -> bool:
        """Whether no further host can call before the waiting ones are done."""
        full = not self._expected or self._present >= self._at_once
        return full and len(self._waiting) == self._present

    def _run(self, calls: list[_Call]) -> None:
        problem: BaseException = RuntimeError("the module gave no result")
        try:
            given = [(one.arguments, one.context) for one in calls]
            for number, result in calls[0].module.run_all(given):
                with self._changed:
                    calls[number].result = result
                    self._changed.notify_all()
        except BaseException as error:  # noqa: BLE001 - raised again where a result is awaited
            problem = error
        with self._changed:
            for call in calls:
                call.error = problem
            self._changed.notify_all()


def _by_module(calls: list[_Call]) -> list[list[_Call]]:
    """Divide calls by their module: `action` may name another one on each host."""
    found: dict[str, list[_Call]] = {}
    for call in calls:
        found.setdefault(getattr(call.module, "name", ""), []).append(call)
    return [*found.values()]
