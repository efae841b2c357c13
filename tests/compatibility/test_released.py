"""Released interfaces keep working: public names, stored directories and the metrics state."""

import copy
import gzip
import json
import re
import shutil
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest
import yaml

from raftfleet.journal import list_runs, read_journal
from raftfleet.journal.events import UnknownEvent
from raftfleet.systems import system_names
lazy from raftfleet.testing.project import FleetProject

from .derived import NAMES, derive, recorded
from .surface import DOCUMENTED, RUN, manual_words, paths, surface

HERE = Path(__file__).parent
SERIES = HERE / "series"
"""Two runs of `drill crash --repeat 2` on etcd, written by release 855e7f52."""
VALIDATION = HERE / "validation"
"""`validate --level quick` on etcd, written by release 13ffa2df."""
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


def test_the_surface_has_every_event_that_the_source_declares(offered: dict[str, Any]) -> None:
    sources = (file.read_text() for file in (HERE.parents[1] / "raftfleet").rglob("*.py"))
    tags = {tag for source in sources for tag in re.findall(r'\btag="(\w+\.[\w.]+)"', source)}
    assert len(tags) > 150
    assert tags - offered["events"].keys() == set()


def test_the_manual_shows_every_import_of_the_surface() -> None:
    assert {name for names in DOCUMENTED.values() for name in names} - manual_words() == set()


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


@pytest.mark.parametrize(
    "run", [RUN, *list_runs(SERIES), *list_runs(VALIDATION)], ids=lambda run: run.name
)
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
    judged = json.loads(project.run("report", "run", "--json").check().out)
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


def test_a_released_validation_has_the_same_verdict_and_figures(
    fleet_project: Callable[..., FleetProject],
) -> None:
    project = fleet_project({})
    shutil.copytree(VALIDATION, project.folder / "validation")
    (project.folder / "validation/result.json").unlink()
    project.run("report", "validation").check()
    judged = json.loads((project.folder / "validation/result.json").read_text())
    before = json.loads((VALIDATION / "result.json").read_text())
    assert len(numbers(before)) > 10
    assert paths(before) - paths(judged) == set()
    assert numbers(before).items() <= numbers(judged).items()
    assert judged["verdict"] == before["verdict"]


WITH_PINNED_WATCHES = {"etcd-endpoints", "etcd-probes"}
"""Journals with watch clients that stay on a partitioned node. 1.0.0 counts their wait as a stall."""
WITH_LATE_STATUSES = {"etcd-endpoints", "nats-messaging"}
"""Journals from a busy machine. 1.0.0 reports an observation gap for every late status."""
WITH_UNLISTED_VIOLATION = {"rabbitmq-lost-messages": "applied-monotonic"}
"""1.0.0 reports the violation of a check that the drill does not list as a note, not a warning."""
WITH_NEW_WARNING = {"redis-switchover": "reads-current"}
"""1.0.0 does not report the stale reads from a former master."""
CORRECTED_RANGES = {
    "etcd-endpoints": re.compile(
        r"/endpoints/1/(counted_)?outage.*/[01] was|raftfleet_endpoint_outage"
    ),
    "kafka-messaging": re.compile(r"/timelines/0/groups/\d/(elected|agreed)/"),
    "redis-switchover": re.compile(r"outage|/write_rate/|/junit/raftfleet.drill verdict"),
}
"""1.0.0 ignores a late acknowledgement before an outage, splits one at a late write, and inverts the times of a handover.

It also lets a write that a former leader has lost end an outage.
"""
QUOTED_LINES = re.compile(r'check="logs-clean".*severity="warning"')
LATE_STATUS = re.compile(r"gave no status response|responded slowly|check=.evidence")


def comparable(name: str, derived: dict[str, Any]) -> dict[str, Any]:
    """Return the results without the quoted log lines, which are only hints."""
    summary = derived["summary"]
    summary["findings"] = [
        finding
        for finding in summary["findings"]
        if (finding["check"], finding["severity"]) != ("logs-clean", "warning")
    ]
    derived["metrics"] = {k: v for k, v in derived["metrics"].items() if not QUOTED_LINES.search(k)}
    for drill in summary["drills"] if name in WITH_PINNED_WATCHES else ():
        del drill["watches"]["longest_stall"], drill["watches"]["stalled_on"]
    if unlisted := (WITH_UNLISTED_VIOLATION | WITH_NEW_WARNING).get(name):
        summary["findings"] = [f for f in summary["findings"] if f["check"] != unlisted]
        derived["metrics"] = {k: v for k, v in derived["metrics"].items() if unlisted not in k}
    if name in WITH_LATE_STATUSES:
        findings, metrics = summary["findings"], derived["metrics"]
        summary["findings"] = [f for f in findings if not LATE_STATUS.search(f["message"])]
        derived["metrics"] = {key: metrics[key] for key in metrics if not LATE_STATUS.search(key)}
    return derived


MIDPOINTS = re.compile(
    r"/raftfleet_(failover(_agreed)?|exit_latency|rejoin|outage)(_last|_node)?_seconds(_sum|_bucket)?[{]"
)
"""The metrics that were the midpoint of a range up to 1.6, and are now its upper bound."""
PROSE = re.compile(r"/(message|hint|recommendations/\d+/evidence)$")


def changed(released: Any, now: Any, at: str = "") -> Iterator[str]:
    """Yield the path of every released value that differs. New keys are allowed."""
    if isinstance(released, dict) and isinstance(now, dict):
        for key, value in released.items():
            yield from changed(value, now.get(key, "missing"), f"{at}/{key}")
    elif isinstance(released, list) and isinstance(now, list) and len(released) == len(now):
        for index, pair in enumerate(zip(released, now, strict=True)):
            yield from changed(*pair, f"{at}/{index}")
    elif MIDPOINTS.search(at) and now != "missing" and "_bucket{" in at:
        yield from [f"{at} has risen"] * (float(now) > float(released))
    elif MIDPOINTS.search(at) and now != "missing":
        yield from [f"{at} has fallen"] * (float(now) < float(released) - 1e-6)
    elif released != now and not PROSE.search(at):
        yield f"{at} was {released}, is {now}"


def correct_passed_cases(name: str, cases: dict[str, list[str]]) -> None:
    corrections = yaml.safe_load(Path(__file__).with_name("corrected_cases.yml").read_text())
    for child, checks in corrections.get(name, {}).items():
        cases.update({case: [child] for case in cases if case.split()[-1] in checks})


@pytest.mark.parametrize("name", NAMES)
def test_a_real_journal_gives_the_released_summary_junit_and_metrics(name: str) -> None:
    released = comparable(name, recorded(name))
    assert released["junit"]
    assert len(released["metrics"]) > 100
    now = comparable(name, derive(name))
    correct_passed_cases(name, released["junit"])
    corrected = CORRECTED_RANGES.get(name)
    assert [at for at in changed(released, now) if not (corrected and corrected.search(at))] == []


def test_every_shipped_product_has_a_real_journal() -> None:
    assert {name.partition("-")[0] for name in NAMES} == {
        name.partition("-")[0] for name in system_names()
    }


def test_a_changed_figure_is_detected() -> None:
    doctored = recorded("etcd-load")
    doctored["summary"]["failovers"][0]["seconds"] = [0, 0]
    assert list(changed(doctored, derive("etcd-load")))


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


def test_a_handover_before_the_exit_is_not_shown_as_zero_seconds(
    fleet_project: Callable[..., FleetProject],
) -> None:
    project = fleet_project({})
    shutil.copytree(VALIDATION, project.folder / "validation")
    assert re.search(r"stop-node +pass +handover ", project.run("report", "validation").out)
    (run,) = (project.folder / "validation").glob("*-a-remove-*")
    assert "failover  handover before the leader exited: n1 -> n3" in project.run("report", run).out
