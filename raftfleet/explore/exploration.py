"""An exploration: random sequences of faults, until one fails; then the shortest part of it that still does.

What is tried next follows from the seed and from what came of the `Trials` so far alone.
"""

from __future__ import annotations

from random import Random
from typing import TYPE_CHECKING

from raftfleet.checks import Verdict
from raftfleet.errors import ExitCode
from raftfleet.explore.expected_states import expected_states
from raftfleet.explore.sequences import proposed, usual_seconds

from .shrinking import Narrowing

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

    from raftfleet.explore.sequences import Limits, Step

    from .shrinking import Found
    from .trials import Trials

__all__ = ["Exploration"]

_PROPOSALS = 300


class Exploration:
    """Tries sequences until one fails; ``on_found`` is told of that, and of each shorter one."""

    def __init__(self, trials: Trials, on_found: Callable[[Found], None]) -> None:
        self.trials = trials
        self._on_found = on_found
        self._narrowings: list[Narrowing] = []

    @property
    def found(self) -> list[Found]:
        """What was found so far."""
        return [narrowing.found for narrowing in self._narrowings]

    @property
    def told(self) -> int:
        """How many runs were conclusive."""
        return sum(one.verdict is not Verdict.INCONCLUSIVE for one in self.trials.tried)

    @property
    def exit_code(self) -> ExitCode:
        """As of a drill: failed, passed, or inconclusive when no run told anything."""
        if self.found:
            return ExitCode.DRILL_FAILED
        return ExitCode.PASSED if self.told else ExitCode.INCONCLUSIVE

    def go_on(self) -> Found:
        """Return the next sequence that fails, as short as it can be; raise `OutOfTime` before that."""
        trials, plan = self.trials, self.trials.plan
        expected: dict[str, float] = {}
        explained: set[str] = set()  # one defect often violates several checks
        number = 0
        while True:
            number += 1
            chance = Random(f"{plan.seed} {number}")  # noqa: S311 - no secret
            known = trials.next_known  # choosing again would take minutes after a night
            sequence = known.sequence if known else _most_promising(chance, plan.limits, expected)
            for state, likely in expected_states(sequence, plan.limits.nodes).items():
                expected[state] = expected.get(state, 0) + likely
            if new := [check for check in trials.run(sequence).violated if check not in explained]:
                file = trials.folder / f"found-{len(self._narrowings) + 1}.yml"
                narrowing = Narrowing(trials, new, file, self._tell)
                self._narrowings.append(narrowing)
                narrowing.run()
                explained.update(new, narrowing.lasting)
                # After damage that lasts, another check may still show a short way.
                if trials.is_new and not narrowing.found.lasts:
                    return narrowing.found

    def _tell(self, found: Found) -> None:
        if self.trials.is_new:
            self._on_found(found)


def _most_promising(
    chance: Random, limits: Limits, expected: Mapping[str, float]
) -> tuple[Step, ...]:
    """Return a sequence that should bring the cluster into many states that no other did, for its time.

    ``expected`` says how many sequences should have brought it into each. Once all are known, rare ones count.
    The best so far gets another end, again and again.
    """

    def promise(sequence: tuple[Step, ...]) -> float:
        states = expected_states(sequence, limits.nodes).items()
        news = sum(likely / (1 + expected.get(state, 0)) ** 2 for state, likely in states)
        return news / usual_seconds(sequence)

    best: tuple[Step, ...] = ()
    most = 0.0
    for _ in range(_PROPOSALS):
        other = proposed(chance, limits, best[: chance.randint(0, len(best))])
        if (promised := promise(other)) > most:
            best, most = other, promised
    return best
