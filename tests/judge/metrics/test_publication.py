"""Due times, accepted failures, history gauges, compact exports and clusters with the same name."""

import datetime as dt
import shutil
from collections.abc import Iterator
from typing import Any
from zoneinfo import ZoneInfo
lazy from pathlib import Path

import click
import pytest
from msgspec.structs import replace

from raftfleet.cli.export import command as export_command
from raftfleet.commands.serve.past_drills import PastDrills
from raftfleet.commands.serve.serve_yml import GRACE, Schedule
from raftfleet.commands.serve.timetable import Cron
from raftfleet.domain.audit import Facts
from raftfleet.domain.export_options import ExportOptions
from raftfleet.errors import UsageError
from raftfleet.journal import Journal
from raftfleet.journal import events as ev
from raftfleet.journal.events.drills import Acceptance as KnownFailure
from raftfleet.judge.history import Acceptance, History, history_path
from raftfleet.judge.history.identity import identity_of
from raftfleet.judge.history.writer import accept
from raftfleet.judge.metrics import MetricsState, MetricValues, Sample, run_metrics, state_path
from raftfleet.judge.metrics.compact import REQUIRED, compacted
from raftfleet.judge.metrics.due_times import DUE, LAST_START
from raftfleet.judge.metrics.history_samples import history_metrics
from raftfleet.judge.metrics.names import METRICS, TABLE
from raftfleet.judge.results.exports import Exports
from raftfleet.judge.verdict import judge
from raftfleet.judge.verdict.accepted import accepted_until
from raftfleet.testing.history import DAY, make_history, nightly, noisy
from raftfleet.testing.journal import Story, with_changes
from tests.judge.metrics.servers import fetch
from tests.judge.metrics.test_audit_samples import expiring_certificate
from tests.judge.metrics.test_prometheus_files import ALERTS, SERIES
from tests.judge.metrics.test_pushed_totals import night, pushgateway, samples
from tests.judge.metrics.test_state import renamed

REGRESSION = "raftfleet_timing_regression_ratio"


class Destination:
    """A textfile directory, or the Pushgateway at ``url``."""

    def __init__(self, directory: Path, url: str | None) -> None:
        self._directory, self._url = directory, url

    def exports(self, workspace: str = "one", **options: Any) -> Exports:
        options |= {"push_gateway": self._url} if self._url else {"textfile_dir": self._directory}
        return Exports(ExportOptions(**options), self._directory / workspace)

    def export(self, journal: Journal, workspace: str = "one", **options: Any) -> None:
        exports, run = self.exports(workspace, **options), (judge(journal), journal)
        for push in exports.pushes(exports.count(*run), *run):
            push()

    def text(self) -> str:
        if self._url:
            lines = fetch(f"{self._url}/metrics").decode().splitlines()
        else:
            files = sorted(self._directory.glob("*.prom"))
            lines = [line for file in files for line in file.read_text().splitlines()]
        return "\n".join(line for line in lines if line.startswith("raftfleet_"))

    def values(self, metric: str) -> list[float]:
        return [value for (name, _), value in samples(self.text()).items() if name == metric]

    def days_until_due(self) -> list[float]:
        return [round((due - max(self.values(LAST_START))) / DAY) for due in self.values(DUE)]


@pytest.fixture(autouse=True)
def _own_history(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("RAFTFLEET_HISTORY", str(tmp_path / "history.sqlite"))


@pytest.fixture(params=["textfile", "pushgateway"])
def destination(request: pytest.FixtureRequest, tmp_path: Path) -> Iterator[Destination]:
    if request.param == "textfile":
        yield Destination(tmp_path, None)
    else:
        with pushgateway() as url:
            yield Destination(tmp_path, url)


def changed(journal: Journal, kind: type[ev.Event], **fields: Any) -> Journal:
    return with_changes(journal, lambda e: replace(e, **fields) if isinstance(e, kind) else e)


def add_history(journal: Journal, before: int = 20, after: int = 8) -> History:
    """Give a run's drill a history in which a setting changes, and failover gets 3 times slower."""
    entries = nightly(
        identity_of(journal.of(ev.ClusterDescribed)[0]),
        journal.of(ev.DrillStarted)[0].drill,
        failover=noisy(1.0, before) + noisy(3.0, after),
        exit=[0.011] * (before + after),
        settings={0: {"ttl": "10"}, before: {"ttl": "30"}},
    )
    return make_history(history_path(), entries)


@pytest.mark.parametrize("compact", [False, True])
def test_a_drill_is_due_once_it_recurs(destination: Destination, *, compact: bool) -> None:
    for number, stale_after, days in (
        (1, None, []),
        (2, None, [4]),
        (3, 8 * DAY, [8]),
        (4, None, [8]),  # a run by hand keeps the setting
        (4, 0.0, []),  # exporting it again retires the drill
    ):
        destination.export(night(number), stale_after=stale_after, compact_metrics=compact)
        assert destination.days_until_due() == days
    assert sum(destination.values("raftfleet_drills_total")) == (0 if compact else 4)


def test_an_observation_is_never_due(destination: Destination) -> None:
    for number in (1, 2):
        destination.export(changed(night(number), ev.DrillStarted, observes=True), stale_after=DAY)
    assert destination.days_until_due() == []


def test_a_weekday_schedule_is_due_on_monday(tmp_path: Path) -> None:
    friday, drill = (
        dt.datetime(2026, 12, 18, 3, 15, tzinfo=dt.UTC).timestamp(),
        ("raft", "stop-leader"),
    )
    schedules = {drill: [Schedule("nightly", (), Cron("15 3 * * 1-5", ZoneInfo("UTC")))]}
    state = MetricsState(state_path(tmp_path, "raft"))

    def due(loaded: float, now: float = friday + 31 * DAY) -> float | None:
        return (
            PastDrills(state, history_path(), schedules, loaded, lambda: now)
            .metric_values(None)
            .value(DUE, *drill)
        )

    assert due(friday - 60) == friday + GRACE
    run = renamed(night(0), "friday", friday + 1 - night(0).events[0].wall)
    state.record_run(judge(run), run, [Sample("raftfleet_drill_stale_after_seconds", drill, 1)])
    assert due(friday - 60) == due(friday + 30 * DAY) == friday + 3 * DAY + GRACE
    assert due(friday, now=friday - 7 * DAY - 60) == friday - 7 * DAY + GRACE, "the clock was ahead"


def failed(*entries: KnownFailure) -> Journal:
    """Return a run of the drill `no-election`, in which no new leader is elected."""
    story = Story().running().drill("leader-moves", drill="no-election").stop("n1").let(60)
    story.record(ev.FailuresAccepted(entries=entries))
    return story.end().journal()


KNOWN = KnownFailure(drill="no-election", reason="known", expires=dt.date(2099, 1, 1))


@pytest.mark.parametrize(
    "difference", [{"drill": "other"}, {"check": "progress"}, {"expires": dt.date(1969, 1, 1)}]
)
def test_an_acceptance_covers_only_its_drill_check_and_period(difference: dict[str, Any]) -> None:
    journal = failed(replace(KNOWN, **difference))
    assert accepted_until(judge(journal).drills[0], journal) is None


def test_an_acceptance_can_be_shortened_and_removed(destination: Destination) -> None:
    for number, years in enumerate(([2099], [2098], [])):
        entries = (replace(KNOWN, expires=dt.date(year, 1, 1)) for year in years)
        destination.export(renamed(failed(*entries), f"run-{number}", number * DAY))
        assert destination.values("raftfleet_drill_accepted_until_timestamp_seconds") == [
            dt.datetime(year, 1, 2, tzinfo=dt.UTC).timestamp() for year in years
        ]
    assert destination.values("raftfleet_drill_censored_failovers") == [1]


def test_a_regression_is_exported_until_it_is_accepted(destination: Destination) -> None:
    history = add_history(night(1))
    destination.export(night(1))
    destination.export(night(2, "another-drill"))
    assert destination.values(REGRESSION) == [pytest.approx(3, rel=0.1)]
    assert "slower since 2026-10-21: ttl changed from 10 to 30" in destination.text()
    accept(history_path(), history.regressions, Acceptance("intended", "me", 0))
    destination.export(night(1))
    assert destination.values(REGRESSION) == []


def test_a_workspace_without_the_history_does_not_resolve_a_regression(tmp_path: Path) -> None:
    with pushgateway() as url:
        destination = Destination(tmp_path, url)
        for number, runs, regressions in ((1, (20, 8), 1), (2, (0, 1), 1), (3, (0, 10), 0)):
            add_history(night(number), *runs)
            destination.export(night(number), f"job-{number}", compact_metrics=True)
            history_path().unlink()
            assert len(destination.values(REGRESSION)) == regressions


def test_serve_follows_the_history_and_survives_its_damage(tmp_path: Path) -> None:
    past = PastDrills(MetricsState(state_path(tmp_path, "raft")), history_path(), {}, 0)

    def regressions() -> int:
        return len(past.metric_values(night(1).of(ev.ClusterDescribed)[0]).values[REGRESSION])

    assert regressions() == 0
    add_history(night(1))
    assert regressions() == 1
    history_path().write_text("damaged" * 100)
    assert regressions() == 1


def test_a_compact_export_drops_details_to_stay_within_its_limit() -> None:
    journals = (night(1, f"drill-{number}") for number in range(70))
    compact = compacted(MetricValues.merged(run_metrics(judge(run), run) for run in journals))
    assert sum(map(len, compact.values.values())) <= 900
    assert compact.value("raftfleet_compact_omitted_series", "raft")
    assert len(compact.values["raftfleet_exit_latency_node_seconds"]) == 70


def test_a_compact_export_always_has_the_metrics_of_alerts() -> None:
    kept = {
        m.series[0]
        for m in (*map(METRICS.__getitem__, REQUIRED), *TABLE["Audits"], *TABLE["Serve"])
    }
    queries = " ".join(alert["expr"] for alert in ALERTS.values())
    assert {name for name in SERIES if name in queries} <= kept


def on_hosts(number: int, name: str, first: int) -> Journal:
    """Return a night's run of a cluster whose nodes are on three hosts, numbered from ``first``."""
    nodes = tuple(
        replace(node, address=f"host{host}", machine=f"host{host}:22")
        for host, node in enumerate(night(number).of(ev.ClusterDescribed)[0].nodes, first)
    )
    return changed(night(number), ev.ClusterDescribed, cluster=name, system="etcd", nodes=nodes)


@pytest.mark.parametrize("fresh_workspace", [False, True])
def test_another_cluster_with_the_default_name_is_refused(
    destination: Destination, tmp_path: Path, *, fresh_workspace: bool
) -> None:
    destination.export(on_hosts(1, "etcd", 1), compact_metrics=True)
    before = destination.text()
    if fresh_workspace:
        shutil.rmtree(tmp_path / "one")
    with pytest.raises(UsageError, match="another cluster named `etcd`"):
        destination.export(on_hosts(2, "etcd", 4))
    assert destination.text() == before


@pytest.mark.parametrize(("name", "step"), [("etcd", 2), ("etcd-staging", 3)])
def test_a_cluster_can_move_to_other_hosts(destination: Destination, name: str, step: int) -> None:
    for number in range(3):
        destination.export(on_hosts(number, name, number * step))
    assert sum(destination.values("raftfleet_drills_total")) == 3


def test_the_audit_of_another_cluster_is_refused(destination: Destination) -> None:
    audit = expiring_certificate()
    for collected, host in ((1, "a"), (2, "a"), (3, "b")):
        facts = replace(audit.facts, collected=collected, nodes={"n1": Facts({"address": host})})
        destination.exports().deliver_audit(replace(audit, facts=facts))
    assert destination.values("raftfleet_audit_due_timestamp_seconds") == [2 + 4 * DAY]


@pytest.mark.parametrize(
    "option",
    [
        "--stale-after=0",
        "--stale-after=-1",
        "--stale-after=soon",
        "--report-url=runs/",
        "--report-url=http://me:pw@ci/",
    ],
)
def test_an_invalid_option_is_rejected(option: str) -> None:
    with pytest.raises(click.BadParameter):
        export_command.make_context("export", [option])


def test_a_damaged_history_resolves_no_regression(destination: Destination) -> None:
    (regression,) = add_history(night(1)).regressions
    destination.export(night(1))
    history_path().write_text("damaged", "utf-8")
    destination.export(night(2))
    assert destination.values(REGRESSION) == [regression.ratio]


def test_a_partly_recovered_regression_has_its_remaining_size() -> None:
    described = night(1).of(ev.ClusterDescribed)[0]
    entries = nightly(identity_of(described), exit=[0.01] * 9 + [1.5] * 5 + [0.05] * 5)
    (regression,) = make_history(history_path(), entries).regressions
    assert "5.0x slower since 2026-10-10 (50 ms, was 10 ms)" in regression.text
    assert [*history_metrics(history_path(), described).values[REGRESSION].values()] == [5]


def test_an_undetected_outage_counts_with_its_upper_bound_and_inflates_no_regression() -> None:
    described = night(1).of(ev.ClusterDescribed)[0]
    entries = nightly(identity_of(described), outage=[0.75] * 20 + [3.0] * 8)
    undetected = (replace(entries[0].run.samples[0], lo=0.0),)
    make_history(
        history_path(), [replace(e, run=replace(e.run, samples=undetected)) for e in entries[:20]]
    )
    gauges = history_metrics(history_path(), described)
    assert [*gauges.values["raftfleet_timing_seconds"].values()] == [0.75, 0.75]
    (regression,) = make_history(history_path(), entries[20:]).regressions
    assert "4.0x slower since 2026-10-21 (3.0 s, was < 750 ms)" in regression.text
