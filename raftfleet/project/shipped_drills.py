"""Looks up the built-in drills by name, and turns drill names into a sequence of playbooks."""

import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from enum import Enum, auto
from functools import cache
from itertools import takewhile
from pathlib import Path
from typing import Any

from raftfleet.domain.drill_names import DRILL_ALIASES, drill_id, listed_name
from raftfleet.errors import UsageError, nearest
from raftfleet.shipped import shipped

__all__ = [
    "BUILD_CHECK",
    "FULL",
    "SEQUENCES",
    "BuildUse",
    "Effort",
    "Risk",
    "Step",
    "accepted_names",
    "drills",
    "full_run",
    "playbook_of",
    "restart_step",
    "risk_of",
    "risks",
    "steps_of",
]

FULL = "full"
BUILD_CHECK = "build-check"
SEQUENCES = {
    FULL: "Run stop-node, rejoin-node, rolling-restart, restart-stress, shutdown-cluster and restart-durability as a single run.",
    BUILD_CHECK: "Check a build for regressions: restarts, a snapshot and failovers.",
}
"""The description of each name that stands for several drills."""
UPGRADE = "upgrade"
_OBSERVATION = 30
"""The seconds after which RobustMQ unregisters a node that sends no heartbeats."""
_DECLARES = re.compile(r"^  drill:", re.MULTILINE)
_RISK = re.compile(r"^# Risk \((low|medium|high)\): (.+)\.$", re.MULTILINE)
_SYNONYMS = {"kill": "crash", "failover": "crash", "partition": "isolate", "pause": "freeze"}
_ROLES = {"leader", "primary", "master", "follower", "replica", "node"}


@dataclass(frozen=True, slots=True)
class Risk:
    """The effect that a bundled playbook can have on a cluster. ``level`` is low, medium or high."""

    level: str
    effect: str

    @property
    def is_high(self) -> bool:
        """Whether it can break the quorum, destroy data or affect other services."""
        return self.level == "high"

    def __str__(self) -> str:
        return f"{self.level}: {self.effect}"


@dataclass(frozen=True, slots=True)
class Effort:
    """A drill's usual numbers of starts and elections per node, and the seconds for all other work."""

    starts: float = 0
    elections: float = 0
    seconds: float = 0


class BuildUse(Enum):
    """Whether a playbook deploys the inventory's build, or is refused unless the hosts have it."""

    DEPLOYS = auto()
    REQUIRES = auto()


@dataclass(frozen=True, slots=True)
class Step:
    """A playbook to run, with extra variables that apply only to this playbook."""

    path: Path
    extra_vars: Mapping[str, Any] = field(default_factory=dict)
    effort: Effort | None = None
    """Set for the playbooks of a run that shows its remaining time."""
    build: BuildUse | None = None
    tests_start: bool = False
    """Whether the next drill fails if the nodes that this playbook starts do not form a cluster."""


def drills() -> dict[str, str]:
    """Return the one-line description of every built-in drill, by name."""
    return dict(_drills_in(shipped("playbooks")))


def risk_of(playbook: Path) -> Risk | None:
    """Return the risk that the header of a bundled playbook declares. Other playbooks have none."""
    is_bundled = playbook.parent == shipped("playbooks")
    match = _RISK.search(playbook.read_text(encoding="utf-8")) if is_bundled else None
    return Risk(match[1], match[2]) if match else None


def risks() -> dict[str, Risk]:
    """Return the risk of every built-in drill and sequence, by id."""
    declared = {name: risk for name in drills() if (risk := risk_of(playbook_of(name)))}
    return declared | dict.fromkeys(SEQUENCES, Risk("high", "stops the whole cluster for a while"))


def accepted_names() -> list[str]:
    """Return the ids and aliases of the built-in drills, and the names of their sequences."""
    return [*drills(), *DRILL_ALIASES, *SEQUENCES]


@cache
def _drills_in(directory: Path) -> Mapping[str, str]:
    descriptions = {}
    for path in sorted(directory.glob("*.yml")):
        text = path.read_text(encoding="utf-8")
        if _DECLARES.search(text):
            descriptions[path.stem] = _summary(text)
    return descriptions


def _summary(playbook: str) -> str:
    """Return the first paragraph of a playbook's header comment as a single line."""
    paragraph = takewhile(lambda line: line.startswith("# "), playbook.splitlines())
    return " ".join(line.removeprefix("# ").strip() for line in paragraph)


def playbook_of(name: str) -> Path:
    """Return the playbook path for the name of a built-in drill, or for the name of a YAML file.

    Raises `UsageError` if there is no such drill. The error suggests a similar name.
    """
    path = Path(name)
    if path.suffix.lower() in {".yml", ".yaml"}:
        return path
    if drill_id(name) in drills():
        return shipped("playbooks", f"{drill_id(name)}.yml")
    hint = "`raftfleet drill --list` shows the drills"
    if similar := listed_name(_similar_name(name) or ""):
        risk = risks().get(drill_id(similar), "not declared")
        hint = f"did you mean {similar}? {hint}\nthe risk of {similar} is {risk}"
    raise UsageError(f"there is no drill {name!r}", hint=hint)


def _similar_name(name: str) -> str | None:
    """Return the drill with the same action as a guessed name, or else with a similar spelling."""
    words = [_SYNONYMS.get(word, word) for word in re.split(r"[-_ ]", name.lower())]
    same = [
        known for known in accepted_names() if {*known.split("-")} - _ROLES == {*words} - _ROLES
    ]
    if same:
        return max(same, key=lambda known: len({*known.split("-")} & {*words}))
    return nearest(name, accepted_names())


def restart_step(left_down: Sequence[str] = ("all",)) -> Step:
    """Return the playbook that starts the nodes before a drill, although the user did not ask to.

    Externally managed nodes are started only if all the nodes ``left_down`` are still down. The
    playbook fails if any other such node is down.
    """
    return Step(shipped("playbooks", "start.yml"), {"nodes_left_down": list(left_down)})


def _start_step(*, tested: bool = True) -> Step:
    return Step(shipped("playbooks", "start.yml"), tests_start=tested)


def full_run(rounds: int | None = None, given: Mapping[str, Any] = frozendict()) -> list[Step]:
    """Return the playbooks that `raftfleet drill full` runs, in order.

    The drills are `a-remove` (for a follower, then for the leader), `b-rejoin`, `d-rolling`,
    `e-stress`, `c-shutdown` and `f-state-machine`. An extra playbook starts the nodes again after
    `c-shutdown`, which leaves the cluster down. ``given`` holds the `-e` variables.
    """

    def drill(name: str, analysis: str = "true", /, **variables: Any) -> Step:
        default = {} if "log_analysis" in given else {"log_analysis": analysis}
        return Step(playbook_of(name), default | variables)

    more = {} if rounds is None else {"rounds": rounds}
    return [
        drill("a-remove", victim="follower"),
        drill("a-remove", victim="leader"),
        drill("b-rejoin"),
        drill("d-rolling"),
        drill("e-stress", **more),
        drill("c-shutdown"),
        _start_step(),
        drill("f-state-machine", "final", **more),
    ]


def _build_check(rounds: int, given: Mapping[str, Any], *, clean: bool) -> list[Step]:
    """Return the playbooks of `build-check`. The drills that need no election come first.

    E and F contain the steps of A and D. The snapshot can damage a replica, so it is last unless
    the data can be wiped after it.
    """

    def drill(name: str, effort: Effort, **variables: Any) -> Step:
        defaults = {"also_expects": ["returns-to-normal"]}
        if name == "f-state-machine":
            defaults["also_expects"].append("no-busy-loop")
        else:
            variables["raft_observation_period"] = 0
        settings = {**defaults, "raft_observation_period": _OBSERVATION}
        unset = {key: value for key, value in settings.items() if key not in given}
        return Step(playbook_of(name), unset | variables, effort)

    start, wipe = _start_step(), Step(shipped("playbooks", "clean.yml"))
    quick = [drill("b-rejoin", Effort(seconds=10)), drill("c-shutdown", Effort(starts=1)), start]
    failovers = [
        drill("e-stress", Effort(1.7 * rounds, 1.2 * rounds, 5), rounds=rounds),
        drill("f-state-machine", Effort(rounds, 0.9 * rounds, _OBSERVATION + 5), rounds=rounds),
    ]
    if not clean:
        return [*quick, *failovers, drill("snapshot-rejoin", Effort(seconds=50), snapshots=1)]
    snapshot = drill("snapshot-rejoin", Effort(starts=1, seconds=35), snapshots=1, keep_data=True)
    return [*quick, snapshot, wipe, start, *failovers]


def steps_of(
    names: Sequence[str],
    rounds: int | None,
    *,
    clean: bool,
    given: Mapping[str, Any] = frozendict(),
) -> list[Step]:
    """Return the playbooks to run for a list of drill names.

    With ``clean``, the nodes' data is wiped first. ``given`` holds the `-e` variables. If they
    include `then=DRILL`, that drill runs in the middle of the `upgrade` drill, while the nodes have
    different versions.
    """
    more = {} if rounds is None else {"rounds": rounds}
    steps: list[Step] = []
    if clean:
        is_tested = not SEQUENCES.keys().isdisjoint(names)
        steps = [Step(shipped("playbooks", "clean.yml")), _start_step(tested=is_tested)]
    elif SEQUENCES.keys() & names:
        steps = [restart_step()]
    if BUILD_CHECK in names and UPGRADE not in names:  # an upgrade begins with the previous build
        if clean:
            steps.insert(1, Step(shipped("playbooks", "deploy.yml"), build=BuildUse.DEPLOYS))
        else:
            steps[0] = replace(steps[0], build=BuildUse.REQUIRES)
    for name in names:
        if name == UPGRADE and given.get("then"):
            steps += [
                Step(playbook_of(name), {"part": "first"}),
                Step(playbook_of(str(given["then"])), more),
                Step(playbook_of(name), {"part": "rest"}),
            ]
        elif name == BUILD_CHECK:
            first, *others = _build_check(rounds or 1, given, clean=clean)
            steps += [
                replace(first, build=BuildUse.REQUIRES if UPGRADE in names else None),
                *others,
            ]
        else:
            steps += full_run(rounds, given) if name == FULL else [Step(playbook_of(name), more)]
    return steps
