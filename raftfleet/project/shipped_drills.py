"""Looks up the built-in drills by name, and turns drill names into a sequence of playbooks."""

from __future__ import annotations

import re
from dataclasses import dataclass, field
from functools import cache
from itertools import takewhile
from pathlib import Path
from types import MappingProxyType
from typing import TYPE_CHECKING, Any

from raftfleet.drill_names import DRILL_ALIASES, drill_id
from raftfleet.errors import UsageError, nearest_hint
from raftfleet.shipped import shipped

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

__all__ = [
    "BUILD_CHECK",
    "FULL",
    "SEQUENCES",
    "Step",
    "accepted_names",
    "drills",
    "full_run",
    "playbook_of",
    "restart_step",
    "steps_of",
]

FULL = "full"
BUILD_CHECK = "build-check"
SEQUENCES = {
    FULL: "Run stop-node, rejoin-node, rolling-restart, restart-stress, shutdown-cluster and restart-durability as a single run.",
    BUILD_CHECK: "Check a build for regressions: `full` with stricter checks, then a snapshot transfer.",
}
"""The description of each name that stands for several drills."""
UPGRADE = "upgrade"
_DECLARES = re.compile(r"^  drill:", re.MULTILINE)


@dataclass(frozen=True, slots=True)
class Step:
    """A playbook to run, with extra variables that apply only to this playbook."""

    path: Path
    extra_vars: Mapping[str, Any] = field(default_factory=dict)


def drills() -> dict[str, str]:
    """Return the one-line description of every built-in drill, by name."""
    return dict(_drills_in(shipped("playbooks")))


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
    if path.suffix in {".yml", ".yaml"}:
        return path
    if drill_id(name) in drills():
        return shipped("playbooks", f"{drill_id(name)}.yml")
    raise UsageError(
        f"there is no drill {name!r}",
        hint=nearest_hint(name, accepted_names(), "`raftfleet drill --list` shows the drills"),
    )


def restart_step(left_down: Sequence[str] = ("all",)) -> Step:
    """Return the playbook that starts the nodes before a drill, although the user did not ask to.

    Externally managed nodes are started only if all the nodes ``left_down`` are still down. The
    playbook fails if any other such node is down.
    """
    return Step(shipped("playbooks", "start.yml"), {"nodes_left_down": list(left_down)})


def full_run(rounds: int | None = None) -> list[Step]:
    """Return the playbooks that `raftfleet drill full` runs, in order.

    The drills are `a-remove` (for a follower, then for the leader), `b-rejoin`, `d-rolling`,
    `e-stress`, `c-shutdown` and `f-state-machine`. An extra playbook starts the nodes again after
    `c-shutdown`, which leaves the cluster down.
    """
    more = {} if rounds is None else {"rounds": rounds}
    return [
        Step(playbook_of("a-remove"), {"victim": "follower"}),
        Step(playbook_of("a-remove"), {"victim": "leader"}),
        Step(playbook_of("b-rejoin")),
        Step(playbook_of("d-rolling")),
        Step(playbook_of("e-stress"), more),
        Step(playbook_of("c-shutdown")),
        Step(shipped("playbooks", "start.yml")),
        Step(playbook_of("f-state-machine"), more),
    ]


def _build_check(rounds: int, given: Mapping[str, Any]) -> list[Step]:
    """Return the playbooks of `build-check`. The snapshot is last, because it can damage a replica."""
    defaults = {
        "also_expects": ["no-busy-loop", "returns-to-normal"],
        "known_defects": ["snapshot-empty"],
    }
    variables = {name: value for name, value in defaults.items() if name not in given}
    steps = [*full_run(rounds), Step(playbook_of("snapshot-rejoin"), {"snapshots": 1})]
    return [Step(step.path, {**step.extra_vars, **variables}) for step in steps]


def steps_of(
    names: Sequence[str],
    rounds: int | None,
    *,
    clean: bool,
    given: Mapping[str, Any] = MappingProxyType({}),
) -> list[Step]:
    """Return the playbooks to run for a list of drill names.

    With ``clean``, the nodes' data is wiped first. ``given`` holds the `-e` variables. If they
    include `then=DRILL`, that drill runs in the middle of the `upgrade` drill, while the nodes have
    different versions.
    """
    more = {} if rounds is None else {"rounds": rounds}
    steps: list[Step] = []
    if clean:
        steps = [Step(shipped("playbooks", playbook)) for playbook in ("clean.yml", "start.yml")]
    elif SEQUENCES.keys() & names:
        steps = [restart_step()]
    for name in names:
        if name == UPGRADE and given.get("then"):
            steps += [
                Step(playbook_of(name), {"part": "first"}),
                Step(playbook_of(str(given["then"])), more),
                Step(playbook_of(name), {"part": "rest"}),
            ]
        elif name == BUILD_CHECK:
            steps += _build_check(rounds or 1, given)
        else:
            steps += full_run(rounds) if name == FULL else [Step(playbook_of(name), more)]
    return steps
