"""One `serve` covers all clusters of an inventory."""

import re
from pathlib import Path
from types import SimpleNamespace

import pytest

from raftfleet.commands.serve import configuration, start
from raftfleet.commands.serve.configuration import Undiscovered, read_configuration
from raftfleet.commands.serve.web_server import Request
from raftfleet.errors import SourceError, UnreachableError
from raftfleet.session import RunOptions
from raftfleet.util.clock import FakeClock
from tests.commands.serve.test_daemon import Scene

GROUP = """
{name}:
  hosts:
    {name}1: {{ansible_connection: local, raft_address: 127.0.0.{number}}}
  vars: {{raft_system: etcd, raft_cluster: {name}}}
"""
NIGHTLY = "drills:\n  - {drill: crash, every: 1d%s}\n"


@pytest.fixture(autouse=True)
def _project(tmp_path, monkeypatch) -> None:
    monkeypatch.chdir(tmp_path)


def options_for(*names: str, schedules: str = "", **more) -> RunOptions:
    groups = (GROUP.format(name=name, number=n) for n, name in enumerate(names, 1))
    Path("hosts.yml").write_text("".join(groups))
    Path("serve.yml").write_text(f"audit_every: false\n{schedules}")
    return RunOptions(inventories=[Path("hosts.yml")], **more)


def scheduled(options: RunOptions) -> list[tuple[str, str]]:
    settings = read_configuration(options, Path("serve.yml")).settings
    return [(schedule.name, schedule.cluster) for schedule in settings.schedules]


def test_all_clusters_are_monitored_although_only_one_is_drilled() -> None:
    options = options_for("raft", "east", schedules=NIGHTLY % ", cluster: raft")
    assert [*read_configuration(options, Path("serve.yml")).clusters] == ["raft", "east"]
    assert [cluster for _, cluster in scheduled(options)] == ["raft"]


def test_a_schedule_for_several_clusters_becomes_one_for_each() -> None:
    options = options_for("east", "west", schedules=NIGHTLY % ", cluster: [east, west]")
    assert scheduled(options) == [("east.crash", "east"), ("west.crash", "west")]


def test_the_option_cluster_selects_one_cluster_and_its_schedules() -> None:
    schedules = NIGHTLY % ", cluster: [east, west]"
    options = options_for("east", "west", schedules=schedules, cluster="west")
    assert [*read_configuration(options, Path("serve.yml")).clusters] == ["west"]
    assert scheduled(options) == [("west.crash", "west")]


@pytest.mark.parametrize(("key", "error"), [("", "`cluster:`"), (", cluster: wets", "west")])
def test_a_schedule_has_to_name_a_known_cluster(key: str, error: str) -> None:
    with pytest.raises(SourceError, match=rf"(?s)serve.yml:3.*{error}"):
        scheduled(options_for("east", "west", schedules=NIGHTLY % key))


def test_a_cluster_that_cannot_be_discovered_joins_the_others_later(monkeypatch, listener) -> None:
    discover, down = configuration.discover, {"west"}

    def unless_down(options: RunOptions):
        if options.cluster in down:
            return Undiscovered(options, UnreachableError("no route"), ("west1",))
        return discover(options)

    for module in (configuration, start):
        monkeypatch.setattr(module, "discover", unless_down)
    monkeypatch.setattr(start, "SystemClock", lambda clock=FakeClock(): clock)  # noqa: B008
    options = start.ServeOptions(run=options_for("east", "west"), config=Path("serve.yml"))
    files = read_configuration(options.run, options.config)
    server = start._Server(options, files, start.WebConfig(), listener)

    def page(path: str) -> str:
        return server._pages(Request("GET", f"{path}?token={server._token}", {})).body.decode()

    def monitored() -> list[str]:
        return re.findall(r'raftfleet_cluster_steady{cluster="(\w+)"}', page("/metrics"))

    try:
        assert monitored() == ["east"]
        assert 'raftfleet_host_reachable{cluster="west",node="west1"} 0' in page("/metrics")
        assert "the discovery of west failed" in page("/")
        down.clear()
        assert [*server._refresh()] == ["east"], "the next attempt is not due yet"
        server._clock.advance(15)
        assert [*server._refresh()] == ["east", "west"]
        assert monitored() == ["east", "west"]
        down.add("west")
        assert [*server._reload()[1]] == ["east", "west"], "a reload keeps its monitoring"
    finally:
        start._stop(server._clusters.values())


def test_only_the_schedules_of_an_unusable_cluster_are_skipped(lines) -> None:
    scene = Scene(every={"a": 3600.0, "b": 3600.0, "c": 3600.0}, runs=2)
    scene.clusters["damaged"] = SimpleNamespace(
        suspension=SimpleNamespace(obstacle=lambda: "writes were lost", log=lambda: None)
    )
    for name, cluster in (("a", "damaged"), ("b", "undiscovered")):
        schedule = scene.daemon._scheduled[name]
        scene.daemon._scheduled[name] = type(schedule)(
            name, (name,), schedule.when, cluster=cluster
        )
    scene.daemon.run()
    assert [name for name, _ in scene.ran] == ["c", "c"]
    assert scene.count("skips", "a", "probe") == scene.count("skips", "b", "unreachable") == 2
    assert 'msg="schedule skipped" cluster=damaged schedule=a ' in lines.getvalue()
    assert len(re.findall(r'msg="drill \w+" cluster=\S+ schedule=c ', lines.getvalue())) == 4


@pytest.mark.parametrize(
    ("names", "first"), [(["east"], "Drills and their risk"), (["east", "west"], "Cluster")]
)
def test_each_column_of_the_schedules_has_a_heading(listener, names, first) -> None:
    run = options_for(*names, schedules=NIGHTLY % ", cluster: east")
    options = start.ServeOptions(run=run, config=Path("serve.yml"), report_access="all")
    files = read_configuration(run, options.config)
    page = start._Server(options, files, start.WebConfig(), listener)._pages(
        Request("GET", "/", {})
    )
    _, header, row = page.body.decode().partition("</table>")[0].split("<tr>")
    assert header.startswith(f"<th>Schedule<th>{first}<th>")
    assert header.count("<th>") == row.count("<td>")
