"""An exploration: random sequences of faults, until one fails; then the shortest part of it that still does.

Its folder is that of a series, whose runs are the sequences that were tried. `tried.jsonl` has a line for each, with
what came of it. What is tried next follows from the seed and these lines alone. So an exploration goes on by being
made again, with the lines as answers as long as there are any.
"""

from __future__ import annotations

import math
from random import Random
from typing import TYPE_CHECKING, Any, Final, Protocol

import msgspec
import yaml

from raftfleet import __version__
from raftfleet.checks import Severity, Verdict
from raftfleet.drills.expected_states import expected_states
from raftfleet.drills.sequence_playbook import playbook
from raftfleet.drills.sequences import Limits, Step, proposed, shorter, usual_seconds
from raftfleet.drills.states_seen import states_seen
from raftfleet.errors import ExitCode, TaskError, UsageError
from raftfleet.journal import write_file
from raftfleet.record import Record
from raftfleet.shipped import shipped

from .series import make_one_more, read_series

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence
    from pathlib import Path

    from raftfleet.checks.series import Series, SeriesRun

    from .session import RunResult

__all__ = [
    "Exploration",
    "Found",
    "OutOfTime",
    "Plan",
    "Runs",
    "Tried",
    "begin_exploration",
    "read_plan",
]

PLAN: Final = "exploration.json"
TRIED: Final = "tried.jsonl"
_FIRST_RUNS = 3
_LAST_RUNS = 5
"""How often a sequence that failed is run in all, before and after it is shortened, to see how often it fails."""
_MOST_TRIES = 10
_ATTEMPTS = 2
"""How often a run is begun: before its drill it heals what the one before may have left."""
_PROPOSALS = 300
_MISSED = 0.1
"""How likely it may be that a shorter sequence fails and is taken for one that does not."""


class Plan(msgspec.Struct, frozen=True):
    """What an exploration was begun with; ``command`` repeats it, ``settings`` are those of the cluster."""

    seed: int
    limits: Limits
    beyond_quorum: bool
    command: str
    settings: str = ""


class Tried(msgspec.Struct, frozen=True):
    """A sequence that was run, and what came of it: ``violated`` are checks, with what they say."""

    sequence: tuple[Step, ...]
    run: str
    verdict: Verdict
    violated: dict[str, str]
    states: frozenset[str]
    cluster: str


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


class OutOfTime(Exception):  # noqa: N818 - it is no error
    """The time that was given is over."""


class _LastingError(Exception):
    """A check is violated without any fault."""


class Watcher(Protocol):
    """Is told what happens."""

    def tried(self, number: int, tried: Tried, new_states: int) -> None:
        """Take note of a sequence that was run."""
        ...

    def found(self, found: Found) -> None:
        """Take note of a sequence that fails, and of each shorter one."""
        ...


def begin_exploration(folder: Path, plan: Plan) -> None:
    """Write down what an exploration begins with."""
    write_file(folder / PLAN, msgspec.json.encode(plan))


def read_plan(folder: Path) -> Plan:
    """Return what an exploration was begun with."""
    if not (folder / PLAN).exists():
        raise UsageError(f"{folder.name} ended before it began", hint="leave out --continue")
    return msgspec.json.decode((folder / PLAN).read_bytes(), type=Plan)


def _drill_of_mix() -> dict[str, Any]:
    mix = yaml.safe_load(shipped("playbooks", "mix.yml").read_text(encoding="utf-8"))
    drill = {**mix[0]["drill"], "id": "explore"}
    # A short sequence, or one that costs the quorum, has no time for these.
    too_much = ("acknowledged_during", "log_lines")
    evidence = {kind: count for kind, count in drill["evidence"].items() if kind not in too_much}
    return drill | {"evidence": evidence}


class Runs:
    """Runs playbooks as a series in the folder of an exploration."""

    def __init__(self, folder: Path, run: Callable[[Path], RunResult], snapshot_after: int) -> None:
        self.series = read_series(folder)
        self._folder = folder
        self._run = run
        self._snapshot_after = snapshot_after

    def __call__(self, playbook: Path) -> tuple[SeriesRun, frozenset[str]]:
        """Return a run, judged, and the states that it brought the cluster into.

        Raises `TaskError` when the cluster is not as a drill has to find it, and a second run does not mend that.
        """
        results: list[RunResult] = []

        def run(_: Series) -> RunResult:
            results.append(self._run(playbook))
            return results[-1]

        for _ in range(_ATTEMPTS):
            self.series = make_one_more(self._folder, self.series, run)
            if self.series.stopped == "interrupted":
                raise KeyboardInterrupt
            if not self.series.stopped:
                break
        else:
            raise TaskError(
                f"the cluster is not whole: {self.series.stopped}",
                hint="raftfleet status shows how it is; mend it, then go on: --continue",
            )
        return self.series.runs[-1], states_seen(results[-1].journal, self._snapshot_after)


class Exploration:
    """Tries sequences until one fails, or until ``time_is_up``."""

    def __init__(
        self,
        folder: Path,
        run: Callable[[Path], tuple[SeriesRun, frozenset[str]]],
        watcher: Watcher,
        time_is_up: Callable[[], bool],
    ) -> None:
        self.found: dict[int, Found] = {}
        """By the numbers of their files."""
        self._explained: set[str] = set()  # one defect often violates several checks
        self.states: set[str] = set()
        self.tried: list[Tried] = []
        self._folder = folder
        self._plan = read_plan(folder)
        self._run = run
        self._watcher = watcher
        self._time_is_up = time_is_up
        file = folder / TRIED
        known = file.read_bytes() if file.exists() else b""
        self._known = msgspec.json.Decoder(Tried).decode_lines(known)
        self._drill = _drill_of_mix()
        if self._plan.beyond_quorum:
            self._drill["allow_quorum_loss"] = True

    @property
    def told(self) -> int:
        """How many runs were conclusive."""
        return sum(one.verdict is not Verdict.INCONCLUSIVE for one in self.tried)

    @property
    def exit_code(self) -> ExitCode:
        """As of a drill: failed, passed, or inconclusive when no run told anything."""
        if self.found:
            return ExitCode.DRILL_FAILED
        return ExitCode.PASSED if self.told else ExitCode.INCONCLUSIVE

    @property
    def _is_new(self) -> bool:
        """Whether the last sequence was run just now, not by the exploration that is continued."""
        return len(self.tried) > len(self._known)

    def go_on(self) -> Found:
        """Return the next sequence that fails, as short as it can be; raise `OutOfTime` before that."""
        expected: dict[str, float] = {}
        number = 0
        while True:
            number += 1
            sequence = self._next(number, expected)
            for state, likely in expected_states(sequence, self._plan.limits.nodes).items():
                expected[state] = expected.get(state, 0) + likely
            tried = self._try(sequence)
            self.states |= tried.states
            new = [check for check in tried.violated if check not in self._explained]
            if new:
                found = self._narrow_down(sorted(new, key=_gravest_first))
                if self._is_new and not found.lasts:  # else another check may show a short way
                    return found

    def _next(self, number: int, expected: Mapping[str, float]) -> tuple[Step, ...]:
        if len(self.tried) < len(self._known):
            return self._known[len(self.tried)].sequence  # choosing takes long, 1,000 times
        chance = Random(f"{self._plan.seed} {number}")  # noqa: S311 - no secret
        return _most_promising(chance, self._plan.limits, expected)

    # --- running a sequence --------------------------------------------------------------------

    def _try(self, sequence: tuple[Step, ...]) -> Tried:
        """Run a sequence, or return what came of it before."""
        number = len(self.tried)
        if number < len(self._known):
            tried = self._known[number]
            if tried.sequence != sequence:
                raise UsageError(
                    f"{self._folder.name} was made by another version of raftfleet",
                    hint="begin anew: without --continue",
                )
            self.tried.append(tried)
            return tried
        if self._time_is_up():
            raise OutOfTime
        file = self._folder / "sequence.yml"
        drill = self._drill if sequence else self._drill | {"evidence": {}}  # that is about faults
        write_file(file, playbook(sequence, drill).encode())
        tried = _what_came_of(sequence, *self._run(file))
        self.tried.append(tried)
        write_file(self._folder / TRIED, msgspec.json.Encoder().encode_lines(self.tried))
        self._watcher.tried(len(self.tried), tried, len(tried.states - self.states))
        return tried

    # --- what to do with one that fails --------------------------------------------------------

    def _narrow_down(self, checks: Sequence[str]) -> Found:
        """Return the shortest part of the last sequence that was seen to violate the first of these checks.

        Damage may last, as a store that differs from the others. What is violated without any fault then says
        nothing of a shorter sequence, so another check takes its place.
        """
        number = len(self.found) + 1
        *before, first = (one.sequence for one in self.tried[-2:])
        self._keep(number, first, checks[0])
        lasting = self._try(()).violated
        self._explained.update(checks, lasting)
        check = next((one for one in checks if one not in lasting), None)
        if check is None:
            return self._lasts(number)
        self._keep(number, first, check)
        try:
            if not self._violates(first, check) and any(before):
                both = self._plan.limits.allowed((*before[0], Step("heal"), *first))
                first = both if self._violates_alone(both, check) else first
            self._shorten(number, first, check)
        except _LastingError:
            return self._lasts(number)
        return self._repeat(number, self.found[number], _LAST_RUNS)

    def _shorten(self, number: int, whole: tuple[Step, ...], check: str) -> None:
        found = self._repeat(number, self._keep(number, whole, check), _FIRST_RUNS)
        tries = _tries_needed(found.failed / found.runs)

        def fails(sequence: tuple[Step, ...]) -> bool:
            _, runs = self._counted(sequence, check)
            seen = any(self._violates(sequence, check) for _ in range(tries - runs))
            return seen and any(self._violates_alone(sequence, check) for _ in range(tries))

        for sequence in shorter(whole, self._plan.limits, fails):
            self._keep(number, sequence, check)

    def _violates(self, sequence: tuple[Step, ...], check: str) -> bool:
        return check in self._try(sequence).violated

    def _violates_alone(self, sequence: tuple[Step, ...], check: str) -> bool:
        """Whether it does after a run without faults, and so not by what another sequence left."""
        if self._violates((), check):
            raise _LastingError
        return self._violates(sequence, check)

    def _lasts(self, number: int) -> Found:
        """Take note that what was found is there without any fault, too."""
        found = self.found[number] = msgspec.structs.replace(self.found[number], lasts=True)
        if self._is_new:
            self._watcher.found(found)
        return found

    def _repeat(self, number: int, found: Found, runs: int) -> Found:
        while found.runs < runs:
            self._try(found.sequence)
            found = self._keep(number, found.sequence, found.check)
        return found

    def _counted(self, sequence: tuple[Step, ...], check: str) -> tuple[int, int]:
        """Return how many runs of a sequence violated a check, and how many runs there were."""
        runs = [check in one.violated for one in self.tried if one.sequence == sequence]
        return sum(runs), len(runs)

    def _keep(self, number: int, sequence: tuple[Step, ...], check: str) -> Found:
        """Write the playbook of a sequence that was seen to fail."""
        failed, runs = self._counted(sequence, check)
        last = [one for one in self.tried if one.sequence == sequence and check in one.violated][-1]
        file = self._folder / f"found-{number}.yml"
        comments = (
            f"{check}: {last.violated[check]}",
            f"Failed in {failed} of {runs} runs on {last.cluster}, the last of them {last.run}.",
            self._plan.settings,
            f"Found by raftfleet {__version__}: {self._plan.command}",
        )
        evidence = {"strikes": 1, "acknowledged_writes": 10}  # it has to write, whatever it expects
        drill = self._drill | {"id": file.stem, "expects": [check], "evidence": evidence}
        text = playbook(sequence, drill, comments)
        write_file(file, text.encode(), mode=0o644)
        found = Found(check, last.violated[check], sequence, file, failed, runs)
        before = self.found.get(number)
        self.found[number] = found
        if self._is_new and (not before or (before.check, before.sequence) != (check, sequence)):
            self._watcher.found(found)
        return found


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


def _gravest_first(check: str) -> tuple[bool, bool]:
    """Lost writes say most in a report, and a line of a log least."""
    return check != "writes-survive", check == "logs-clean"


def _what_came_of(sequence: tuple[Step, ...], run: SeriesRun, states: frozenset[str]) -> Tried:
    judged, cluster = run.judgement, run.cluster
    violated = {
        finding.check: finding.message
        for drill in judged.drills
        for finding in reversed(drill.of(Severity.VIOLATION))
    }
    on = cluster.product if cluster else ""
    return Tried(sequence, judged.run, judged.verdict, violated, states, on)


def _tries_needed(rate: float) -> int:
    """Return how often to run a sequence that may fail at this rate before it is taken for sound."""
    if rate >= 1:
        return 1
    return min(math.ceil(math.log(_MISSED) / math.log(1 - rate)), _MOST_TRIES)
