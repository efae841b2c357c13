"""The sequences that an exploration has tried: each is run as a drill, and what came of it is kept.

Its folder is that of a series, whose runs are these drills. `exploration.json` has what it was begun with, and
`tried.jsonl` a line for each sequence. An exploration goes on by being made again, with the lines as answers as long
as there are any.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, Final

import msgspec
import yaml
from msgspec.structs import replace

from raftfleet.checks import Severity, Verdict
from raftfleet.errors import TaskError, UsageError
from raftfleet.explore.observed_states import states_seen
from raftfleet.explore.sequence_playbook import playbook
from raftfleet.explore.sequences import BREAKING, DOWN, Limits, Step
from raftfleet.journal import write_file
from raftfleet.session.series import make_one_more, read_series
from raftfleet.shipped import shipped

if TYPE_CHECKING:
    from collections.abc import Callable
    from pathlib import Path

    from raftfleet.checks.series import Series, SeriesRun
    from raftfleet.session.session import RunResult

__all__ = ["OutOfTime", "Plan", "Runs", "Trials", "Tried", "begin_exploration", "read_plan"]

PLAN: Final = "exploration.json"
TRIED: Final = "tried.jsonl"
_ATTEMPTS = 2
"""How often a run is begun: before its drill it heals what the one before may have left."""


class Plan(msgspec.Struct, frozen=True):
    """What an exploration was begun with; ``command`` repeats it, ``settings`` are those of the cluster."""

    seed: int
    limits: Limits
    beyond_quorum: bool
    command: str
    settings: str = ""
    forbids: tuple[str, ...] = ()


class Tried(msgspec.Struct, frozen=True):
    """A sequence that was run, and what came of it: ``violated`` are checks, with what they say."""

    sequence: tuple[Step, ...]
    run: str
    verdict: Verdict
    violated: dict[str, str]
    states: frozenset[str]
    cluster: str
    failovers: int = 0


class OutOfTime(Exception):  # noqa: N818 - it is no error
    """The time that was given is over."""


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
        self.series = read_series(folder, brief=True)  # a night has a thousand runs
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

        def latest() -> SeriesRun:
            """The series has it in brief."""
            return replace(self.series.runs[-1], judgement=results[-1].judgement)

        for _ in range(_ATTEMPTS):
            self.series = make_one_more(self._folder, self.series, run)
            if self.series.stopped == "interrupted":
                raise KeyboardInterrupt
            if not (why := self.series.stopped or _nodes_missing(latest())):
                break
        else:
            raise TaskError(
                f"the cluster is not whole: {why}",
                hint="raftfleet status shows how it is; mend it, then go on: --continue",
            )
        return latest(), states_seen(results[-1].journal, self._snapshot_after)


def _nodes_missing(run: SeriesRun) -> str:
    """Say so if some nodes were down throughout: a drill goes on without them, and would tell nothing."""
    nodes = len(run.cluster.nodes) if run.cluster else 0
    seen = min((drill.evidence["nodes_seen"] for drill in run.judgement.drills), default=nodes)
    return f"only {seen} of its {nodes} nodes answer" if seen < nodes else ""


class Trials:
    """Runs sequences until ``time_is_up``, and tells ``on_tried`` of each: its number, and how many states were new."""

    def __init__(
        self,
        folder: Path,
        run: Callable[[Path], tuple[SeriesRun, frozenset[str]]],
        on_tried: Callable[[int, Tried, int], None],
        time_is_up: Callable[[], bool],
    ) -> None:
        self.folder = folder
        self.plan = read_plan(folder)
        self.drill = _drill_of_mix()
        if self.plan.beyond_quorum:
            self.drill["allow_quorum_loss"] = True
        if self.plan.forbids:
            self.drill["forbids"] = list(self.plan.forbids)
        self.tried: list[Tried] = []
        self.states: set[str] = set()
        self._run = run
        self._on_tried = on_tried
        self._time_is_up = time_is_up
        file = folder / TRIED
        known = file.read_bytes() if file.exists() else b""
        self._known = msgspec.json.Decoder(Tried).decode_lines(known)

    @property
    def is_new(self) -> bool:
        """Whether the last sequence was run just now, not by the exploration that is continued."""
        return len(self.tried) > len(self._known)

    @property
    def next_known(self) -> Tried | None:
        """What the exploration that is continued tried next."""
        return self._known[len(self.tried)] if len(self.tried) < len(self._known) else None

    def run(self, sequence: tuple[Step, ...]) -> Tried:
        """Run a sequence, or return what came of it before; raise `OutOfTime` instead of running it too late."""
        tried = self.next_known or self._run_now(sequence)
        if tried.sequence != sequence:
            raise UsageError(
                f"{self.folder.name} was made by another version of raftfleet",
                hint="begin anew: without --continue",
            )
        self.tried.append(tried)
        if self.is_new:
            write_file(self.folder / TRIED, msgspec.json.Encoder().encode_lines(self.tried))
            self._on_tried(len(self.tried), tried, len(tried.states - self.states))
        self.states |= tried.states
        return tried

    def _run_now(self, sequence: tuple[Step, ...]) -> Tried:
        if self.is_new and self._time_is_up():  # one is run, however short the time
            raise OutOfTime
        file = self.folder / "sequence.yml"
        drill = self.drill if sequence else self.drill | {"evidence": {}}  # that is about faults
        kinds = {step.what for step in sequence}
        # Broken disks may end a node that has just started, and without a quorum none gets ready.
        if kinds & DOWN and not (kinds & BREAKING or self.plan.beyond_quorum):
            drill = drill | {"expects": [*drill["expects"], "starts"]}
        write_file(file, playbook(sequence, drill).encode())
        return _what_came_of(sequence, *self._run(file))

    def of(self, sequence: tuple[Step, ...]) -> list[Tried]:
        """Return the runs of a sequence."""
        return [one for one in self.tried if one.sequence == sequence]


def _what_came_of(sequence: tuple[Step, ...], run: SeriesRun, states: frozenset[str]) -> Tried:
    judged, cluster = run.judgement, run.cluster
    violated = {
        finding.check: finding.message
        for drill in judged.drills
        for finding in reversed(drill.of(Severity.VIOLATION))
    }
    on = cluster.product if cluster else ""
    failovers = sum(drill.evidence["failovers"] for drill in judged.drills)
    return Tried(sequence, judged.run, judged.verdict, violated, states, on, failovers)
