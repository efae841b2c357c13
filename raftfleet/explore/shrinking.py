"""From a sequence that failed to the shortest part that still does, as a playbook."""

from __future__ import annotations

import math
from functools import partial
from itertools import pairwise
from typing import TYPE_CHECKING

from msgspec.structs import replace

from raftfleet import __version__
from raftfleet.explore.sequence_playbook import playbook
from raftfleet.explore.sequences import KINDS, Step, parts, shorter
from raftfleet.journal import write_file
from raftfleet.record import Record

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Sequence
    from pathlib import Path

    from .trials import Trials, Tried

__all__ = ["Found", "Narrowing"]

_RUNS = 5
"""How often the shortest sequence is run in all, to see how often it fails."""
_MOST_TRIES = 10
_MISSED = 0.1
"""How likely it may be that a shorter sequence fails and is taken for one that does not."""


class Found(Record, frozen=True):
    """A sequence that violates a check, the file with its playbook, and in how many of its runs it did.

    If the damage ``lasts``, every run after it violates the check, so no shorter sequence can be told.
    """

    check: str
    message: str
    sequence: tuple[Step, ...]
    file: Path
    failed: int
    runs: int
    lasts: bool = False


class _LastingError(Exception):
    """A check is violated without any fault."""


class Narrowing:
    """Narrows down the sequence that was tried last, which violated these ``checks``.

    ``found`` is the result so far, which is in ``file``; ``on_found`` is told when it is another. ``lasting`` are the
    checks that were violated without any fault afterwards.
    """

    def __init__(
        self,
        trials: Trials,
        checks: Collection[str],
        file: Path,
        on_found: Callable[[Found], None],
    ) -> None:
        self.lasting: Collection[str] = ()
        self._trials = trials
        self._checks = sorted(checks, key=_gravest_first)
        self._check = self._checks[0]
        self._file = file
        self._on_found = on_found
        self.found = self._written(trials.tried[-1].sequence)
        on_found(self.found)

    def run(self) -> None:
        """Take steps away while the rest still fails, and see how often that does."""
        try:
            self._begin()
            self._shorten(1)  # what goes at the first try makes all later runs shorter
            tries = 1
            while (needed := _tries_needed(self._repeated())) > tries:
                tries = needed
                self._shorten(tries)
        except _LastingError:
            self.found = replace(self.found, lasts=True)
            self._on_found(self.found)

    def _begin(self) -> None:
        """Choose a check that is not violated for good, and see whether it takes the sequence before, too."""
        *before, first = (one.sequence for one in self._trials.tried[-2:])
        self.lasting = self._trials.run(()).violated
        if not (passing := [check for check in self._checks if check not in self.lasting]):
            raise _LastingError
        self._check = passing[0]
        self._keep(first)
        limits = self._trials.plan.limits
        alone = filter(None, (*map(limits.allowed, parts(first, limits)), first))
        if enough := next(filter(self._fails_within, alone), None):
            self._keep(enough)
        elif any(before):
            both = limits.allowed((*before[0], Step("heal"), *first))
            if self._fails(both):
                self._keep(both)

    def _shorten(self, tries: int) -> None:
        fails = partial(self._fails_within, tries=tries)
        for sequence in shorter(self.found.sequence, self._trials.plan.limits, fails):
            self._keep(sequence)

    def _repeated(self) -> Found:
        """See how often the shortest sequence so far fails."""
        self._keep(self.found.sequence)
        while self.found.runs < _RUNS:
            self._fails(self.found.sequence)
            self._keep(self.found.sequence)
        return self.found

    def _fails_within(self, sequence: tuple[Step, ...], tries: int = 1) -> bool:
        """Whether a sequence fails in so many runs, of which some may have been made."""
        in_turn = pairwise(self._trials.tried)
        runs = [run for before, run in in_turn if run.sequence == sequence and not before.sequence]
        has_failed = any(self._check in run.violated for run in runs)
        return has_failed or any(self._fails(sequence) for _ in range(tries - len(runs)))

    def _fails(self, sequence: tuple[Step, ...]) -> bool:
        """Whether it does after a run without faults, and so not by what another sequence left."""
        if self._trials.tried[-1].sequence and self._check in self._trials.run(()).violated:
            raise _LastingError
        return self._check in self._trials.run(sequence).violated

    def _keep(self, sequence: tuple[Step, ...]) -> None:
        before, self.found = self.found, self._written(sequence)
        if (before.check, before.sequence) != (self._check, sequence):
            self._on_found(self.found)

    def _written(self, sequence: tuple[Step, ...]) -> Found:
        """Write the playbook of a sequence that was seen to fail."""
        check, plan, runs = self._check, self._trials.plan, self._trials.of(sequence)
        failed = [one for one in runs if check in one.violated]
        last = failed[-1]
        comments = (
            f"{check}: {last.violated[check]}",
            f"Failed in {len(failed)} of {len(runs)} runs on {last.cluster}, the last of them {last.run}.",
            plan.settings,
            f"Found by raftfleet {__version__}: {plan.command}",
        )
        own = {"id": self._file.stem, "expects": [check], "evidence": _evidence(sequence, failed)}
        text = playbook(sequence, self._trials.drill | own, comments)
        write_file(self._file, text.encode(), mode=0o644)
        return Found(check, last.violated[check], sequence, self._file, len(failed), len(runs))


def _evidence(sequence: Sequence[Step], failed: Sequence[Tried]) -> dict[str, int]:
    """Return what has to happen for a pass to mean something: writes, and what did whenever it failed."""
    waited_for = sum(step.what == "failover" for step in sequence)
    counts = {
        "acknowledged_writes": 10,
        "strikes": sum(step.what in KINDS for step in sequence),
        "failovers": min(waited_for, *(one.failovers for one in failed)),
    }
    return {name: count for name, count in counts.items() if count}


def _gravest_first(check: str) -> tuple[bool, bool]:
    """Lost writes say most in a report, and a line of a log least."""
    return check != "writes-survive", check == "logs-clean"


def _tries_needed(found: Found) -> int:
    """Return how often to run a part of what was found before it is taken for sound."""
    if found.failed == found.runs:
        return 1
    rate = found.failed / (found.runs + 1)  # few runs, and it was kept because one of them failed
    return min(math.ceil(math.log(_MISSED) / math.log(1 - rate)), _MOST_TRIES)
