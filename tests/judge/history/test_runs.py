"""Recorded runs on their way into the history, and regressions on their way into verdicts."""

import lzma
import os
import shutil
import sqlite3
from collections.abc import Iterator
from contextlib import closing, contextmanager
from pathlib import Path

import pytest
from msgspec.structs import replace

from raftfleet.cli import run
from raftfleet.domain.claims import Holds
from raftfleet.domain.values import Interval
from raftfleet.journal import read_journal
from raftfleet.judge.history import database, read_history
from raftfleet.judge.history.detection import RUNS_TO_COMPARE
from raftfleet.judge.history.extract import entries_of, samples_of
from raftfleet.judge.history.stored_runs import abandoned_runs, mark_unfinished
from raftfleet.judge.report import junit_xml
from raftfleet.judge.results.outcome import finish
from raftfleet.judge.verdict import Verdict, judge
lazy from raftfleet.session import RunResult

from .replay import JOURNALS, replayed

RELEASED = Path(__file__).parents[2] / "compatibility"


def new_folder() -> Path:
    folder = Path("runs", f"run-{len([*Path().glob('runs/run-*')])}")
    folder.mkdir(parents=True)
    return folder


def drill(name: str, *, fails: bool = False) -> RunResult:
    folder = new_folder()
    recorder = replayed(name, folder, fails=fails)
    result = finish(recorder, [], folder, folder.parent)
    recorder.close()
    return result


def test_a_regression_is_reported_until_it_is_accepted_and_fails_only_on_request(
    path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    for name in ("plain", "plain", "slower"):
        assert drill(name, fails=True).exit_code == 0
    warned = drill("slower")
    assert warned.exit_code == 0
    assert drill("slower", fails=True).exit_code == 3
    assert read_history(path).runs[-1].failed_checks == ("no-regression",)
    assert run(["history", "accept", "--reason", "intended"]) == 0
    assert drill("slower", fails=True).exit_code == 0

    path.unlink()  # reports need only the journal
    capsys.readouterr()
    run(["report", "run-3"])
    files = [Path("runs/run-3", name).read_text() for name in ("summary.json", "report.html")]
    for text in (*files, junit_xml(warned.journal), " ".join(capsys.readouterr().out.split())):
        assert "3.0x slower since" in text
        assert "election-timeout changed from 1000 to 2500" in text


def test_a_damaged_history_does_not_stop_a_drill(
    path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    path.parent.mkdir()
    path.write_text("not a database\n" * 99)
    assert drill("plain").exit_code == 0
    assert "is damaged" in capsys.readouterr().err
    assert run(["history"]) == 5
    assert drill("plain", fails=True).exit_code == 6


def test_a_drill_without_an_outage_shows_only_a_bound(capsys: pytest.CaptureFixture[str]) -> None:
    drill("plain")
    run(["history", "--drill", "a-remove", "--measure", "outage"])
    assert "< 750 ms" in capsys.readouterr().out


def test_a_later_run_adds_a_killed_run(path: Path) -> None:
    killed = new_folder()
    mark_unfinished(path, killed)
    replayed("plain", killed).close()
    journal = killed / "journal.jsonl"
    journal.write_text(journal.read_text().rpartition('{"event":"drill.ended"')[0])
    assert abandoned_runs(path, journal.stat().st_mtime + 1) == []
    os.utime(journal, (0, 0))
    drill("plain")
    stored = [(r.verdict, bool(r.samples)) for r in read_history(path).runs if r.id == killed.name]
    assert stored == [("pass", True), ("inconclusive", False)]
    assert abandoned_runs(path, 1e12) == []


def test_the_runs_of_earlier_releases_are_imported_once(path: Path) -> None:
    shutil.copytree(RELEASED / "series", "copy")
    assert run(["history", "import", str(RELEASED), "copy"]) == 0
    assert run(["history", "import", str(RELEASED)]) == 0
    runs = read_history(path).runs
    assert [stored.kind for stored in runs] == ["drill"] * 3 + ["validation"] * 3 + ["observation"]
    assert all(stored.samples for stored in runs)


@pytest.mark.parametrize("name", ["etcd-endpoints", "kafka-messaging", "redis-switchover"])
def test_other_products_and_clients_have_samples(name: str) -> None:
    content = lzma.decompress((RELEASED / f"baseline/{name}.jsonl.xz").read_bytes())
    Path("journal.jsonl").write_bytes(content)
    journal = read_journal(Path())
    entry, *_ = entries_of(judge(journal), journal)
    assert {"failover", "outage"} <= {sample.measure for sample in entry.run.samples}


def test_prune_first_adds_the_runs_that_the_history_is_missing(path: Path) -> None:
    shutil.copytree(RELEASED / "run", "runs/old")
    assert run(["runs", "prune", "--keep", "0"]) == 0
    assert not Path("runs/old").exists()
    assert len(read_history(path).runs) == 1


def test_only_comparable_measurements_share_a_series() -> None:
    crash, _ = judge(read_journal(JOURNALS / "plain")).drills
    stops = tuple(
        replace(crash.failovers[0], cause="stop", elected=Interval(seconds, seconds + 0.01))
        for seconds in (0.0, 1.5, 1.0)
    )
    samples = samples_of(replace(crash, failovers=stops))
    assert [(s.kind, s.lo) for s in samples if s.measure == "failover"] == [
        ("handover", 0),
        ("stop", 1.5),
    ]
    assert "exit" not in {sample.measure for sample in samples}  # SIGKILL is not a shutdown
    assert samples_of(replace(crash, verdict=Verdict.INCONCLUSIVE)) == ()


def test_compare_distinguishes_a_split_vote_from_a_slower_cluster(
    capsys: pytest.CaptureFixture[str],
) -> None:
    assert run(["compare", str(JOURNALS / "plain"), str(JOURNALS / "split-vote")]) == 0
    assert "too few samples" in capsys.readouterr().out
    assert run(["compare", str(JOURNALS / "plain"), str(JOURNALS / "slower")]) == 3
    worse = capsys.readouterr().out.partition("too few samples")[0]
    assert "election-timeout changed from 1000 to 2500" in worse
    assert "exit (follower): 1.6 s, was 12 ms" in worse


def test_compare_and_export_accept_a_validation(path: Path) -> None:
    validation = str(RELEASED / "validation")
    assert run(["compare", validation, validation]) == 0
    assert run(["export", validation, "--textfile-dir", "."]) == 0
    (metrics,) = (file.read_text() for file in Path().glob("*.prom"))
    assert [f'drill="{stored.drill}"' in metrics for stored in read_history(path).runs] == [
        True
    ] * 3


def test_no_regression_holds_only_once_the_history_has_enough_runs() -> None:
    def holding() -> int:
        claims = (claim for each in judge(drill("plain").journal).drills for claim in each.claims)
        return sum(isinstance(c, Holds) and c.subject == "no-regression" for c in claims)

    assert [holding() for _ in range(RUNS_TO_COMPARE)] == [0] * (RUNS_TO_COMPARE - 1) + [2]


@contextmanager
def locked(path: Path, mode: str) -> Iterator[sqlite3.Connection]:
    with closing(sqlite3.connect(path, isolation_level=None, check_same_thread=False)) as other:
        other.execute(f"BEGIN {mode}")
        other.execute("SELECT * FROM runs").fetchall()
        yield other


@pytest.fixture
def brief_timeout(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(database, "_BRIEF_TIMEOUT", 0.01)


@pytest.mark.usefixtures("brief_timeout")
@pytest.mark.parametrize("mode", ["EXCLUSIVE", "IMMEDIATE", "DEFERRED"])
def test_the_next_run_adds_a_run_that_found_the_history_locked(
    path: Path, mode: str, capsys: pytest.CaptureFixture[str]
) -> None:
    drill("plain")
    with locked(path, mode):
        assert drill("plain").exit_code == 0
    messages = capsys.readouterr().err
    assert "has locked the history" in messages
    assert "waiting" not in messages
    drill("plain")
    assert {run.id for run in read_history(path).runs} == {"run-0", "run-1", "run-2"}
    assert [*path.parent.glob("*pending*")] == []


@pytest.mark.usefixtures("brief_timeout")
def test_a_run_that_is_killed_while_the_history_is_locked_is_found(path: Path) -> None:
    drill("plain")
    killed = new_folder()
    replayed("plain", killed).close()
    with locked(path, "EXCLUSIVE"):
        mark_unfinished(path, killed)
    assert abandoned_runs(path, (killed / "journal.jsonl").stat().st_mtime + 1) == []
    assert abandoned_runs(path, 1e12) == [killed.resolve()]
    shutil.rmtree(killed)
    drill("plain")
    assert abandoned_runs(path, 1e12) == []


@pytest.mark.usefixtures("brief_timeout")
@pytest.mark.parametrize("mode", ["EXCLUSIVE", "IMMEDIATE"])
def test_a_verdict_that_needs_the_history_reports_its_wait(
    path: Path, mode: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    drill("plain")
    with locked(path, mode) as other:
        monkeypatch.setattr(database, "say", lambda _: other.execute("ROLLBACK"))
        assert drill("plain", fails=True).exit_code == 0
    assert {run.id for run in read_history(path).runs} == {"run-0", "run-1"}
