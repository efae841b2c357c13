"""Tests incremental log collection, and that unreadable logs are recorded as missing."""

import os
import subprocess
import tempfile
from collections.abc import Iterator
from dataclasses import replace
from datetime import UTC, datetime, timedelta, timezone, tzinfo
from functools import partial
from pathlib import Path
from typing import cast

import pytest

from raftfleet.cluster.hosts.host_clocks import HostClocks
from raftfleet.cluster.hosts.host_shell import HostShell, host_script
from raftfleet.cluster.node_logs import logs as logs_module
from raftfleet.cluster.node_logs.log_copies import LogCopies, relative_path
from raftfleet.cluster.node_logs.log_listing import parse_unreadable_log
from raftfleet.cluster.node_logs.logs import NodeLogs, earlier_errors_of
from raftfleet.cluster.supervisors import external_supervisor
from raftfleet.domain.values import Interval
from raftfleet.errors import UnreachableError
from raftfleet.journal.events import (
    FaultIntent,
    FaultUndone,
    LogCollected,
    LogLine,
    LogMissing,
    LogTally,
)
from raftfleet.systems.log_rules import load_log_rules
from raftfleet.systems.protocol import OUTPUT, System
from raftfleet.testing.system import FakeSystem
from raftfleet.testing.transport import FakeTransport
from raftfleet.util.redaction import register_secrets
lazy from tests.cluster.bench import Bench


class Logged:
    """A node that has written a log, and what collects it."""

    def __init__(self, bench: Bench, system: FakeSystem | None = None, **variables: object) -> None:
        self.bench = bench
        shell = bench.shell()
        cast("dict[str, object]", shell.node.variables).update(variables)
        self.folder = bench.folder / "n1/logs"
        self.folder.mkdir()
        self.log = self.folder / "toy.log"
        self.console = self.folder / "console.log"
        self.console.write_text("")
        clocks = HostClocks(bench.recorder, bench.clock)
        self.logs = NodeLogs(shell, system or FakeSystem(), bench.recorder, clocks)

    def write(self, *messages: str, path: Path | None = None, ahead: int = 0) -> None:
        with (path or self.log).open("a") as file:
            file.writelines(f"{stamp(ahead)} INFO toy: {message}\n" for message in messages)

    @property
    def kept(self) -> str:
        return (self.bench.folder / "run/logs/n1/logs/toy.log").read_text()

    def missing(self) -> list[str]:
        return [f"{event.path}: {event.reason}" for event in self.bench.all(LogMissing)]

    def collected(self) -> list[tuple[str, int, int, int]]:
        return [
            (os.path.basename(event.path), event.start, event.end, event.lines)  # noqa: PTH119
            for event in self.bench.all(LogCollected)
            if not event.path.endswith("console.log")
        ]


def stamp(ahead: int = 0) -> str:
    return (datetime.now(tz=UTC) + timedelta(seconds=ahead)).strftime("%Y-%m-%dT%H:%M:%S.%fZ")


@pytest.fixture
def logged(bench: Bench) -> Logged:
    return Logged(bench)


def test_only_new_lines_are_collected(logged: Logged) -> None:
    logged.write("of another day", "toy node is ready")
    size = logged.log.stat().st_size
    logged.logs.remember()
    logged.write("one", "two")
    logged.logs.collect()
    assert logged.collected() == [("toy.log", size, logged.log.stat().st_size, 2)]
    assert [line.rsplit(" ", 1)[1] for line in logged.kept.splitlines()] == ["one", "two"]
    assert logged.bench.all(LogLine) == []
    assert logged.missing() == []


def test_users_values_reach_neither_the_journal_nor_the_copy(bench: Bench) -> None:
    system = FakeSystem()
    system.name = "galera"
    logged = Logged(bench, system)
    logged.logs.remember()
    logged.write("failed: Duplicate entry 'PRIVATE' for key 'email'")
    logged.logs.collect()
    recent, latest = logged.logs.recent(0), logged.logs.latest()
    for text in map(str, (recent, latest, bench.all(LogTally), logged.kept)):
        assert "Duplicate entry" in text
        assert "PRIVATE" not in text


def test_a_second_collection_goes_on_where_the_first_ended(logged: Logged) -> None:
    logged.logs.remember()
    logged.write("one")
    logged.logs.collect()
    logged.write("two")
    logged.logs.collect()
    assert [line.rsplit(" ", 1)[1] for line in logged.kept.splitlines()] == ["one", "two"]
    first, second = logged.collected()
    assert second[1] == first[2]


def test_a_log_that_began_later_is_read_from_its_beginning(logged: Logged) -> None:
    logged.logs.remember()
    logged.write("one")
    logged.logs.collect()
    assert logged.collected()[0][:2] == ("toy.log", 0)


def test_marker_lines_are_recorded_with_their_place_and_time(logged: Logged) -> None:
    bench = logged.bench
    logged.logs.remember()
    before = bench.clock.monotonic()
    logged.write("nothing", "shutdown requested by signal 2", "and then", "terminating")
    after = bench.clock.monotonic()
    logged.logs.collect()
    requested, terminating = bench.all(LogLine)
    assert (requested.marker, requested.message) == (
        "shutdown_requested",
        "shutdown requested by signal 2",
    )
    assert (requested.level, requested.target) == ("INFO", "toy")
    assert terminating.marker == "terminating"
    for line in (requested, terminating):
        assert line.at.lo <= after + 0.001
        assert line.at.hi >= before - 0.001
        assert line.at.width < 5
        text = logged.log.read_bytes()[line.offset :].split(b"\n")[0].decode()
        assert text.endswith(line.message)


@pytest.mark.parametrize("ahead", [3600, -3600, 5])
def test_lines_that_a_node_stamped_with_a_wrong_clock_are_placed_when_they_were_written(
    logged: Logged, ahead: int
) -> None:
    bench = logged.bench
    logged.logs.collect()
    jump = FaultIntent(fault="jump", kind="clock-jump", targets=("n1",), clock_ahead=ahead)
    began = bench.recorder.record(jump).t
    logged.write("shutdown requested by signal 2", ahead=ahead)
    ended = bench.recorder.record(FaultUndone(fault="jump", at=Interval(began, began))).t
    logged.write("terminating")
    logged.logs.collect()
    wrong, right = (line.at for line in bench.all(LogLine))
    assert wrong.overlaps(Interval(began, ended))
    assert right.hi >= ended
    assert max(wrong.width, right.width) < 5


def test_offsets_count_from_the_files_beginning(logged: Logged) -> None:
    logged.write("of another day")
    logged.logs.remember()
    logged.write("nothing", "terminating")
    logged.logs.collect()
    (line,) = logged.bench.all(LogLine)
    assert logged.log.read_bytes()[line.offset :].startswith(b"20")
    assert b"terminating" in logged.log.read_bytes()[line.offset :].split(b"\n")[0]


def test_markers_match_in_coloured_text_but_not_in_continuation_lines(
    logged: Logged,
) -> None:
    logged.logs.remember()
    with logged.log.open("a") as file:
        file.write(f"{stamp()} INFO toy: \x1b[31mtermin\x1b[0mating\n")
        file.write("  terminating, said the banner\n")
    logged.logs.collect()
    assert logged.bench.all(LogLine) == [], "the toy's own parser does not take colours off"
    with logged.log.open("a") as file:
        file.write(f"{stamp()} INFO toy: \x1b[31mterminating\x1b[0m\n")
    logged.logs.collect()
    assert [line.marker for line in logged.bench.all(LogLine)] == ["terminating"]


def test_a_line_is_classified_before_its_secrets_are_masked(bench: Bench) -> None:
    register_secrets({"db_password": "snapshotting"})
    system = FakeSystem()
    system.redact = partial(System.redact, system)  # type: ignore[method-assign]
    logged = Logged(bench, system, raft_harmless_log_lines=["snapshotting failed"])
    logged.logs.remember()
    logged.write(f"snapshotting failed {'x' * 272} snapshotting")  # an example has 300 characters
    logged.logs.collect()
    (counted,) = bench.all(LogTally)
    assert counted.rule
    assert "snap" not in f"{counted.examples} {counted.template} {logged.kept}"


def test_secrets_are_kept_neither_in_the_copy_nor_in_the_journal(logged: Logged) -> None:
    logged.logs.remember()
    logged.write("toy node 1 starts, password=secret-of-the-toy")
    logged.console.write_text("secret-of-the-toy\n")
    logged.logs.collect()
    assert logged.bench.all(LogLine)[0].message == "toy node 1 starts, password=***"
    kept = logged.bench.folder / "run"
    for file in kept.rglob("*"):
        if file.is_file():
            assert b"secret-of-the-toy" not in file.read_bytes()
            assert file.stat().st_mode & 0o777 == 0o600
    assert (kept / "logs/n1").stat().st_mode & 0o777 == 0o700


def test_the_console_is_copied_but_its_markers_are_not_counted_twice(logged: Logged) -> None:
    logged.logs.remember()
    logged.write("terminating", path=logged.console)
    logged.console.write_text(f"{logged.console.read_text()}banner\n")
    logged.write("terminating")
    logged.logs.collect()
    assert [line.marker for line in logged.bench.all(LogLine)] == ["terminating"]
    assert (logged.bench.folder / "run/logs/n1/logs/console.log").read_text() == "banner\n"


def test_a_panic_on_the_console_is_classified_by_its_message(bench: Bench) -> None:
    system = FakeSystem()
    system.logs.rules = partial(load_log_rules, "robustmq")  # type: ignore[method-assign]
    logged = Logged(bench, system)
    taken = "console subscriber server failed: Address already in use"
    messages = ("invalid state: expect", taken, "overflow")
    logged.console.write_text(
        "".join(f"banner\npanicked at a.rs:1:\n{text}\n" for text in messages)
    )
    logged.logs.collect()
    rules = {tally.rule for tally in bench.all(LogTally)}
    assert rules == {"log-hole", "console-port-taken", "panic"}


def test_the_console_is_the_log_of_a_system_that_only_prints(bench: Bench) -> None:
    logged = Logged(bench, OddNames(OUTPUT))
    logged.write("of another day, terminating", path=logged.console)
    logged.logs.remember()
    logged.write("oops", "terminating", path=logged.console)
    logged.logs.collect()
    assert [line.marker for line in bench.all(LogLine)] == ["terminating"]
    assert {tally.rule for tally in bench.all(LogTally)} == {"", "oops"}
    assert [event.newest for event in bench.all(LogCollected)] == [None]
    assert logged.missing() == []


# --- rotated, emptied, gone --------------------------------------------------------------------


def test_a_rotated_log_is_read_to_its_end_under_its_new_name(logged: Logged) -> None:
    logged.write("before")
    logged.logs.remember()
    logged.write("rest of the old one")
    logged.log.rename(logged.folder / "toy.log.1")
    logged.write("the new one")
    logged.logs.collect()
    assert sorted(name for name, *_ in logged.collected()) == ["toy.log", "toy.log.1"]
    copies = logged.bench.folder / "run/logs/n1/logs"
    assert (copies / "toy.log.1").read_text().endswith("rest of the old one\n")
    assert (copies / "toy.log").read_text().endswith("the new one\n")
    assert logged.missing() == []


def test_a_rolled_log_of_a_new_day_is_read_too(logged: Logged) -> None:
    logged.logs.remember()
    logged.write("yesterday")
    logged.write("terminating", path=logged.folder / "toy-2.log")
    logged.logs.collect()
    assert sorted(name for name, *_ in logged.collected()) == ["toy-2.log", "toy.log"]
    assert [line.marker for line in logged.bench.all(LogLine)] == ["terminating"]


def test_a_log_that_shrank_is_a_gap_and_its_rest_is_read(logged: Logged) -> None:
    logged.write("before", "before")
    logged.logs.remember()
    logged.write("lost")
    logged.log.write_text("")
    logged.write("kept")
    logged.logs.collect()
    (missing,) = logged.missing()
    assert str(logged.log) in missing
    assert "was emptied" in missing
    assert logged.bench.all(LogMissing)[0].rotated
    assert logged.kept.endswith("kept\n")
    assert "lost" not in logged.kept


def test_a_log_emptied_and_written_longer_than_before_is_a_gap(logged: Logged) -> None:
    """Its length alone would not tell."""
    logged.write(*["before, with a line that is long enough to be told apart"] * 4)
    assert logged.log.stat().st_size > 256
    logged.logs.remember()
    logged.write("lost")
    logged.log.write_text("")
    logged.write(*["after, " + "x" * 80] * 10)
    logged.logs.collect()
    assert len(logged.missing()) == 1
    assert logged.collected()[0][1] == 0


def test_a_log_that_is_gone_is_named(logged: Logged) -> None:
    logged.write("before")
    logged.logs.remember()
    logged.write("lost")
    logged.log.unlink()
    logged.logs.collect()
    missing = logged.missing()
    assert any(f"{logged.log}: it was removed" in reason for reason in missing)
    assert any("toy*.log: no such file" in reason for reason in missing)
    assert logged.collected() == []


def test_a_log_that_was_removed_and_written_anew_is_a_gap(logged: Logged) -> None:
    logged.write("before")
    logged.logs.remember()
    descriptor = os.open(logged.log, os.O_RDONLY)  # keeps its inode from being given out again
    logged.write("lost")
    logged.log.unlink()
    logged.write("new")
    logged.logs.collect()
    os.close(descriptor)
    assert len(logged.missing()) == 1
    assert logged.kept.endswith("new\n")


def test_a_log_that_never_existed_is_named_by_its_pattern(bench: Bench) -> None:
    logged = Logged(bench)
    logged.logs.remember()
    logged.logs.collect()
    assert logged.missing() == [f"{bench.folder}/n1/logs/toy*.log: no such file on the host"]


def test_a_home_that_is_gone_is_named(logged: Logged) -> None:
    logged.logs.remember()
    logged.folder.parent.rename(logged.bench.folder / "moved")
    logged.logs.collect()
    assert any(f"{logged.bench.folder}/n1: no such file" in reason for reason in logged.missing())


def write_error(logged: Logged, message: str, *trace: str) -> None:
    with logged.log.open("a") as file:
        file.writelines(f"{line}\n" for line in (f"{stamp()} ERROR toy: {message}", *trace))


def test_an_error_has_the_innermost_exception_of_its_stack_trace(logged: Logged) -> None:
    trace = (
        "a.b.OuterException: no",
        "\tat a.B.c(B.java:1)",
        "Caused by: a.InnerError: s3cr3t-of-trace",
    )
    register_secrets({"db_password": "s3cr3t-of-trace"})
    write_error(logged, "first failure")
    write_error(logged, "fatal failure.", *trace)
    write_error(logged, "last failure")
    logged.logs.collect()
    (quotation,) = (tally.quotation for tally in logged.bench.all(LogTally) if tally.exception)
    assert quotation.startswith("fatal failure, caused by InnerError: ")
    assert "s3cr3t" not in quotation


def test_an_error_that_the_log_had_before_the_drill_is_marked(logged: Logged) -> None:
    write_error(logged, "job 1 failed")
    logged.logs.remember()
    write_error(logged, "job 2 failed")
    write_error(logged, "cannot load the plugin")
    logged.log.rename(logged.folder / "toy.log.1")
    logged.write("rotated")
    logged.logs.collect(earlier_errors_of({"n1": logged.logs}))
    known = {t.quotation: t.logged_before for t in logged.bench.all(LogTally) if t.level == "ERROR"}
    assert known == {"job 2 failed": True, "cannot load the plugin": False}


def test_a_line_about_the_controller_is_marked(
    logged: Logged, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(logs_module, "controller_addresses", lambda _: {"192.0.2.1", "127.0.0.1"})
    lines = {"rejected 192.0.2.1:4000": True, "denied 192.0.2.10": False, "bad 127.0.0.1": False}
    for line in lines:
        write_error(logged, line)
    logged.logs.collect()
    assert {t.quotation: t.names_controller for t in logged.bench.all(LogTally)} == lines


def test_the_earlier_log_is_read_only_for_an_unknown_error(logged: Logged) -> None:
    logged.write("all is well")
    logged.logs.collect(lambda: pytest.fail("the earlier log was read"))
    assert logged.bench.all(LogTally)


def test_only_regular_files_are_read(logged: Logged) -> None:
    (logged.folder / "toy.log").mkdir()
    logged.logs.collect()
    assert any("not a readable file" in reason for reason in logged.missing())


class OddNames(FakeSystem):
    """A system whose logs have names of any kind."""

    def __init__(self, *patterns: str) -> None:
        super().__init__()
        self.logs.files = lambda _: patterns  # type: ignore[method-assign]


def test_a_name_that_escapes_the_run_directory_is_refused(bench: Bench) -> None:
    logged = Logged(bench, OddNames("../outside/*.log"))
    (bench.folder / "outside").mkdir()
    logged.write("terminating", path=bench.folder / "outside/evil.log")
    logged.logs.collect()
    assert any("would lead outside the run directory" in reason for reason in logged.missing())
    assert not list(bench.folder.glob("run/**/evil.log"))
    assert bench.all(LogLine) == []


def test_an_absolute_pattern_is_stored_below_the_nodes_directory(bench: Bench) -> None:
    (bench.folder / "var log").mkdir()
    logged = Logged(bench, OddNames(f"{bench.folder}/var log/*.log"))
    logged.write("terminating", path=bench.folder / "var log/a b.log")
    logged.logs.collect()
    assert [line.marker for line in bench.all(LogLine)] == ["terminating"]
    assert (bench.folder / f"run/logs/n1{bench.folder}/var log/a b.log").is_file()


def test_a_file_that_two_patterns_name_is_read_once(bench: Bench) -> None:
    logged = Logged(bench, OddNames("logs/*.log", "logs/toy.log"))
    logged.write("terminating")
    logged.logs.collect()
    assert len(bench.all(LogLine)) == 1


def test_a_full_controller_disk_is_given_as_the_reason_for_a_missing_log(
    logged: Logged, monkeypatch: pytest.MonkeyPatch
) -> None:
    def full(*_: object) -> str:
        raise OSError(28, "No space left on device")

    logged.write("one")
    monkeypatch.setattr(LogCopies, "append", full)
    logged.logs.collect()
    reason = "the controller could not store it: No space left on device"
    assert f"{logged.log}: {reason}" in logged.missing()


def test_a_link_in_the_run_directory_is_not_followed(logged: Logged) -> None:
    copies = logged.bench.folder / "run/logs/n1/logs"
    copies.mkdir(parents=True)
    (copies / "toy.log").symlink_to(logged.bench.folder / "precious")
    logged.write("one")
    logged.logs.collect()
    assert any("symbolic links" in text for text in logged.missing())
    assert not (logged.bench.folder / "precious").exists()


@pytest.mark.parametrize(
    ("path", "kept"),
    [
        ("logs/a.log", "logs/a.log"),
        ("/var/log/a.log", "var/log/a.log"),
        ("../a.log", None),
        ("logs/../../a.log", None),
        ("", None),
        ("logs/a\x1b.log", None),
    ],
)
def test_log_names_stay_inside_the_directory_or_are_refused(path: str, kept: str | None) -> None:
    found = relative_path(path)
    assert (None if found is None else str(found)) == kept


def test_a_host_that_does_not_answer_leaves_every_log_missing(bench: Bench) -> None:
    transport = FakeTransport("n1")
    transport.refuse(UnreachableError("n1 is away"))
    here = bench.shell()
    shell = HostShell(here.node, here.cluster, transport)
    logs = NodeLogs(shell, FakeSystem(), bench.recorder, HostClocks(bench.recorder, bench.clock))
    logs.remember()
    logs.collect()
    reasons = [event.reason for event in bench.all(LogMissing)]
    assert [reason for reason in reasons if reason == "n1 is away"] == ["n1 is away"]
    assert len(reasons) == 2


def test_externally_managed_logs_are_read_in_their_hosts_time_zone(
    bench: Bench, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("PATH", f"{bench.folder}:{os.environ['PATH']}")
    clock = bench.folder / "date"
    clock.write_text('#!/bin/sh\n[ "$1" = +%z ] && echo -0330 || exec /bin/date "$@"\n')
    clock.chmod(0o755)
    system, zones = FakeSystem(), list[tzinfo]()
    system.logs_in = lambda zone: zones.append(zone) or system.logs  # type: ignore[method-assign,func-returns-value]
    ours = bench.shell()
    NodeLogs(ours, system, bench.recorder, HostClocks(bench.recorder, bench.clock)).remember()
    assert zones == []
    commands = {"start": "true", "pid": "true"}
    node = replace(ours.node, variables={**ours.node.variables, "raft_commands": commands})
    theirs = external_supervisor(system, node, "bench")
    shell = HostShell(node, "bench", ours.transport, root=str(bench.state), supervisor=theirs)
    NodeLogs(shell, system, bench.recorder, HostClocks(bench.recorder, bench.clock)).remember()
    assert zones == [timezone(-timedelta(hours=3, minutes=30))]


@pytest.mark.parametrize("mode", ["w", "a"])
def test_a_start_that_overwrites_the_output_file_loses_no_line(bench: Bench, mode: str) -> None:
    system, ours, output = OddNames(OUTPUT), bench.shell(), bench.folder / "toy.out"
    variables = {"raft_commands": {"start": "true", "pid": "true"}, "raft_output_file": str(output)}
    node = replace(ours.node, variables={**ours.node.variables, **variables})
    theirs = external_supervisor(system, node, "bench")
    shell = HostShell(node, "bench", ours.transport, root=str(bench.state), supervisor=theirs)
    logs = NodeLogs(shell, system, bench.recorder, HostClocks(bench.recorder, bench.clock))

    def write(message: str, mode: str = "a") -> None:
        with output.open(mode) as file:
            file.write(f"{stamp()} INFO toy: {message}\n")

    write("before the drill")
    logs.remember()
    write("oops")
    with logs.starting():
        write("new", mode)
    write("later")
    logs.collect()
    assert bench.all(LogMissing) == []
    counts = {tally.template: tally.count for tally in bench.all(LogTally)}
    assert counts == {"oops": 1, "new": 1, "later": 1}


PANIC = "thread 'meta' panicked at a.rs:1:\ninvalid state: expect\n"


def hand_started(bench: Bench, output: Path | str, product: str = "robustmq") -> Logged:
    system, ours = FakeSystem(), bench.shell()
    system.logs.rules = partial(load_log_rules, product)  # type: ignore[method-assign]
    logged = Logged(bench, system)
    variables = {
        "raft_commands": {"start": "true", "pid": "true"},
        "raft_output_file": str(output),
        "raft_log_max_size": "2kB",
    }
    node = replace(ours.node, variables={**ours.node.variables, **variables})
    theirs = external_supervisor(system, node, "bench")
    shell = HostShell(node, "bench", ours.transport, root=str(bench.state), supervisor=theirs)
    logged.logs = NodeLogs(shell, system, bench.recorder, HostClocks(bench.recorder, bench.clock))
    logged.write("before the drill")
    return logged


def counts_by_rule(bench: Bench) -> dict[str, int]:
    return {tally.rule: tally.count for tally in bench.all(LogTally) if tally.rule}


@pytest.mark.parametrize("mode", ["w", "a"])
def test_panics_before_and_after_a_restart_are_read_from_the_output_file(
    bench: Bench, mode: str
) -> None:
    logged = hand_started(bench, output := bench.folder / "n1.out")
    output.write_text(PANIC)
    logged.logs.remember()
    with output.open("a") as file:
        file.write(PANIC)
    with logged.logs.starting():
        output.open(mode).close()
    with output.open("a") as file:
        file.write(PANIC + "a user's data\n" * 20)
    logged.logs.collect()
    assert counts_by_rule(bench) == {"log-hole": 2}
    assert logged.missing() == []
    assert "user" not in (bench.folder / f"run/logs/n1{output}").read_text()


def test_the_output_file_can_repeat_the_log_and_exceed_the_size_limit(bench: Bench) -> None:
    logged = hand_started(bench, output := bench.folder / "n1.out", "etcd")
    output.touch()
    logged.logs.remember()
    logged.write("panic: in both")
    logged.write("panic: in both", *["debug"] * 500, path=output)
    with output.open("a") as file:
        file.write("panic: printed\n")
    logged.write(*["debug"] * 500, path=output)
    logged.logs.collect()
    examples = [line for tally in bench.all(LogTally) for line in tally.examples]
    assert sorted(examples) == ["panic: in both", "panic: printed"]
    assert logged.missing() == []


def test_an_output_file_that_is_the_log_is_read_once(bench: Bench) -> None:
    logged = hand_started(bench, bench.folder / "n1/logs/toy.log")
    logged.logs.remember()
    logged.write("Clean the hole between")
    logged.logs.collect()
    assert counts_by_rule(bench) == {"log-hole": 1}
    assert len(bench.all(LogCollected)) == 1


@pytest.mark.parametrize("name", ["", "/dev/null", "pipe", "absent"])
def test_output_that_cannot_be_read_is_recorded(bench: Bench, name: str) -> None:
    os.mkfifo(bench.folder / "pipe")
    logged = hand_started(bench, name and bench.folder / name)
    logged.logs.remember()
    logged.logs.collect()
    assert [event.output for event in bench.all(LogMissing)] == [True]


def test_every_line_is_counted_by_its_rule_and_the_last_ones_time_is_kept(logged: Logged) -> None:
    logged.logs.remember()
    logged.write("request 1 took 5 ms", "request 2 took 7 ms", "oops, secret-of-the-toy")
    logged.logs.collect()
    counted = {tally.template: tally for tally in logged.bench.all(LogTally)}
    assert {(tally.rule, tally.count) for tally in counted.values()} == {("", 2), ("oops", 1)}
    assert "secret" not in str(counted)
    newest = max(event.newest or 0.0 for event in logged.bench.all(LogCollected))
    assert 0 <= logged.bench.clock.monotonic() - newest < 60
    assert all(tally.spells[0].first > 0 for tally in counted.values())


def test_log_age_is_not_recorded_if_idle_nodes_log_nothing(bench: Bench) -> None:
    system = FakeSystem()
    system.logs_when_idle = False
    logged = Logged(bench, system)
    logged.write("one")
    logged.logs.collect()
    assert {event.newest for event in bench.all(LogCollected)} == {None}


def test_lines_are_counted_once_though_logs_are_collected_again(logged: Logged) -> None:
    logged.logs.remember()
    logged.write("one")
    logged.logs.collect()
    logged.write("two")
    logged.logs.collect()
    assert [tally.template for tally in logged.bench.all(LogTally)] == ["one", "two"]


@pytest.fixture
def open_folder() -> Iterator[Path]:
    """A folder that every user may look into, which `tmp_path` is not."""
    with tempfile.TemporaryDirectory() as made:
        Path(made).chmod(0o755)
        yield Path(made)


@pytest.mark.skipif(os.geteuid() != 0, reason="becomes another user")
def test_an_unreadable_log_is_not_reported_as_missing(open_folder: Path) -> None:
    """A folder that it may not look into seems to be empty."""
    folder = open_folder / "logs"
    folder.mkdir(mode=0o750)
    (folder / "toy.log").write_text("hidden")
    (open_folder / "own.log").write_text("hidden")
    (open_folder / "own.log").chmod(0o640)
    patterns = [f"{folder}/toy*.log", f"{open_folder}/own.log", f"{open_folder}/none.log"]
    listed = subprocess.run(
        [
            "setpriv",
            "--reuid=65534",
            "--clear-groups",
            "--regid=65534",
            "sh",
            "-s",
            "--",
            *patterns,
        ],
        input=host_script("logs.sh"),
        env={"home": "/", "PATH": os.environ["PATH"]},
        capture_output=True,
        text=True,
        check=True,
    ).stdout.splitlines()
    assert f"closed root {folder}" in listed
    assert f"closed root {open_folder}/own.log" in listed
    assert f"no {open_folder}/none.log" in listed
    assert not [line for line in listed if line.startswith("no ") and "toy" in line]


def test_the_hint_for_an_unreadable_log_names_its_unix_group() -> None:
    path, why, hint = parse_unreadable_log("adm /var/log/my logs")
    assert (path, why) == ("/var/log/my logs", "only its group adm may read it")
    assert hint.startswith("usermod -aG adm ")


def test_one_of_several_endings_is_enough(logged: Logged, monkeypatch) -> None:
    monkeypatch.setattr(NodeLogs, "_configured_files", ["logs/toy.{log,csv}"])
    logged.logs.remember()
    logged.write("one", path=logged.folder / "toy.csv")
    logged.write("old", path=logged.folder / "toy.csv.gz")
    logged.logs.collect()
    assert ([name for name, *_ in logged.collected()], logged.missing()) == (["toy.csv"], [])


def test_a_new_problem_is_found_once_during_a_drill_and_is_still_collected(logged: Logged) -> None:
    logged.write("oops, earlier")
    logged.logs.remember()
    logged.write("fine")
    with logged.log.open("a", buffering=1) as log:
        print(f"{stamp()} INFO toy: oo", end="", file=log, flush=True)
        assert logged.logs.new_problems() == []
        log.write("ps\n")
    assert [lines.examples for lines in logged.logs.new_problems()] == [("oops",)]
    assert logged.logs.new_problems() == []
    logged.logs.collect()
    assert [lines.examples for lines in logged.bench.all(LogTally) if lines.rule] == [("oops",)]
