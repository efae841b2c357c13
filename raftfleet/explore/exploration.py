"""The search loop: runs random fault sequences until one fails, then shrinks it.

The next sequence depends only on the seed and on the results of the earlier trials. That is what
allows `--continue` to rebuild the state of the search from the stored results.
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
    """Searches for a fault sequence that violates a check.

    ``on_found`` is called with the failing sequence, and again whenever a shorter one is found.
    """

    def __init__(self, trials: Trials, on_found: Callable[[Found], None]) -> None:
        self.trials = trials
        self._on_found = on_found
        self._narrowings: list[Narrowing] = []

    @property
    def found(self) -> list[Found]:
        """The failing sequences found so far, each in its shortest known form."""
        return [narrowing.found for narrowing in self._narrowings]

    @property
    def told(self) -> int:
        """The number of runs whose verdict was pass or fail."""
        return sum(one.verdict is not Verdict.INCONCLUSIVE for one in self.trials.tried)

    @property
    def exit_code(self) -> ExitCode:
        """The exit code: failed if a sequence failed, inconclusive if every run was, else passed."""
        if self.found:
            return ExitCode.DRILL_FAILED
        return ExitCode.PASSED if self.told else ExitCode.INCONCLUSIVE

    def go_on(self) -> Found:
        """Search until a new sequence fails, shrink it and return it.

        Raises `OutOfTime` if the time limit is reached first.
        """
        trials, plan = self.trials, self.trials.plan
        expected: dict[str, float] = {}
        explained: set[str] = set()  # one defect often violates several checks
        number = 0
        while True:
            number += 1
            chance = Random(f"{plan.seed} {number}")  # noqa: S311 - no secret
            known = trials.next_known  # Choosing again would take minutes after a long exploration.
            sequence = known.sequence if known else _most_promising(chance, plan.limits, expected)
            for state, likely in expected_states(sequence, plan.limits.nodes).items():
                expected[state] = expected.get(state, 0) + likely
            if new := [check for check in trials.run(sequence).violated if check not in explained]:
                file = trials.folder / f"found-{len(self._narrowings) + 1}.yml"
                narrowing = Narrowing(trials, new, file, self._tell)
                self._narrowings.append(narrowing)
                narrowing.run()
                explained.update(new, narrowing.lasting)
                # If the damage is permanent, keep searching: another check may yield a short
                # sequence.
                if trials.is_new and not narrowing.found.lasts:
                    return narrowing.found

    def _tell(self, found: Found) -> None:
        if self.trials.is_new:
            self._on_found(found)


def _most_promising(
    chance: Random, limits: Limits, expected: Mapping[str, float]
) -> tuple[Step, ...]:
    """Return the random sequence that is predicted to reach the most new states per second.

    ``expected`` is the number of earlier sequences that are predicted to have reached each state.
    The less often a state was reached, the higher it scores. The search is hill climbing: each
    candidate is a prefix of the best sequence so far, with a new random ending.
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
