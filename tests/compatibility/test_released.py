"""Released interfaces keep working: public names, run and series directories, metrics state."""

from __future__ import annotations

import copy
import gzip
import json
import re
import shutil
from pathlib import Path
from typing import TYPE_CHECKING, Any

import pytest

from raftfleet.journal import list_runs, read_journal
from raftfleet.journal.events import UnknownEvent

from .surface import RUN, paths, surface

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from raftfleet.testing.project import FleetProject

HERE = Path(__file__).parent
SERIES = HERE / "series"
"""Two runs of `drill crash --repeat 2` on etcd, written by release 855e7f52."""
RELEASED = json.loads((HERE / "released.json").read_text())


def lost(released: Any, offered: Any, at: str = "") -> Iterator[str]:
    """Yield the path of every released name or value that is missing or has changed."""
    if isinstance(released, dict):
        for name, value in released.items():
            if name not in offered:
                yield f"{at}/{name}"
            else:
                yield from lost(value, offered[name], f"{at}/{name}")
    elif isinstance(released, list):
        yield from (f"{at}/{name}" for name in released if name not in offered)
        kept = [name for name in offered if name in released]
        if at.endswith("/parameters") and kept != released:
            yield f"{at} in another order"
    elif released != offered:
        yield f"{at} was {released}, is {offered}"


@pytest.fixture(scope="module")
def offered() -> dict[str, Any]:
    return surface(RELEASED["imports"])


@pytest.mark.parametrize("kind", RELEASED)
def test_every_released_name_still_exists(kind: str, offered: dict[str, Any]) -> None:
    assert list(lost(RELEASED[kind], offered[kind])) == []


def test_a_missing_name_is_detected(offered: dict[str, Any]) -> None:
    less = copy.deepcopy(offered)
    del less["commands"]["drill"]["--plan"]
    less["checks"].remove("progress")
    less["exit codes"]["USAGE"] = 2
    assert set(lost(RELEASED, less)) == {
        "/commands/drill/--plan",
        "/checks/progress",
        "/exit codes/USAGE was 5, is 2",
    }


@pytest.mark.parametrize("run", [RUN, *list_runs(SERIES)], ids=lambda run: run.name)
def test_every_event_of_a_released_run_is_decoded(run: Path) -> None:
    (file,) = run.glob("journal.jsonl*")
    content = gzip.decompress(file.read_bytes()) if file.suffix == ".gz" else file.read_bytes()
    journal = read_journal(run)
    assert len(journal.events) == len(content.splitlines())
    assert not [event for event in journal.events if isinstance(event, UnknownEvent)]


def test_a_released_run_has_the_same_verdict_and_figures(
    fleet_project: Callable[..., FleetProject],
) -> None:
    project = fleet_project({})
    shutil.copytree(RUN, project.folder / "run")
    judged = json.loads(project.run("analyze", "run", "--json").check().out)
    before = json.loads((RUN / "summary.json").read_text())
    for key in ("verdict", "evidence"):
        assert list(lost(before[key], judged[key], key)) == []
    for key in ("exits", "failovers", "outages"):  # rows may gain keys
        for old, new in zip(before[key], judged[key], strict=True):
            assert list(lost(old, new, key)) == []


def test_a_released_series_has_the_same_verdict_and_figures(
    fleet_project: Callable[..., FleetProject],
) -> None:
    project = fleet_project({})
    shutil.copytree(SERIES, project.folder / "series")
    lines = project.run("report", "series", "--output", "jsonl").out.splitlines()
    judged = json.loads(lines[0])
    before = json.loads((SERIES / "summary.json").read_text())
    assert judged["verdict"] == before["verdict"] == "inconclusive"
    assert paths(before["series"]) - paths(judged) == set()
    assert len(judged["runs"]) == 2
    assert numbers(before["series"]).items() <= numbers(judged).items()


def numbers(value: Any, at: str = "") -> dict[str, float]:
    """Return every number in a JSON value by its path. Texts may be reworded."""
    if isinstance(value, dict | list):
        items = value.items() if isinstance(value, dict) else enumerate(value)
        return {
            path: number
            for key, item in items
            for path, number in numbers(item, f"{at}/{key}").items()
        }
    return {at: value} if isinstance(value, int | float) else {}


def samples_in(text: str) -> dict[str, str]:
    samples = re.findall(r"^(raftfleet_\S+(?:\{.*\})?) (\S+)$", text, re.MULTILINE)
    return {name: value for name, value in samples if "_build_info" not in name}


def test_a_released_metrics_state_loads_completely(
    fleet_project: Callable[..., FleetProject],
) -> None:
    project = fleet_project({})
    shutil.copytree(RUN, project.folder / "run")
    state = project.folder / ".raftfleet/metrics/raft.json"
    state.parent.mkdir(parents=True)
    shutil.copy(HERE / "metrics-state.json", state)
    project.run("export", "run", "--textfile-dir", ".").check()
    (written,) = project.folder.glob("*.prom")
    before, now = samples_in((RUN / "raftfleet.prom").read_text()), samples_in(written.read_text())
    assert len(before) > 100
    assert {name: now.get(name) for name in before} == before
