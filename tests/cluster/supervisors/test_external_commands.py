"""Tests nodes that are controlled with `raft_commands`."""

from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from raftfleet.cluster.hosts.host_clocks import HostClocks
from raftfleet.cluster.inspection.discovery import find_setup
from raftfleet.cluster.process.node_process import NodeProcess
from raftfleet.cluster.process.stop import Ending
from raftfleet.cluster.supervisors import supervisor_of
from raftfleet.drills.preflight.stop_signal import require_stop_signal
from raftfleet.errors import NodeError, TaskError, UsageError
from raftfleet.journal.events import NodeExited, NodeSignalled
from raftfleet.testing.system import FakeSystem
lazy from tests.cluster.bench import Bench

RUN = "setsid -f sh -c 'echo $$ >{0}/pid; exec sleep 60'; until [ -s {0}/pid ]; do :; done"
AGAIN = "sh -c 'while [ ! -e {0}/down ]; do sleep 60 & echo $! >{0}/pid; wait; done'"


def node(bench: Bench, **commands: str) -> NodeProcess:
    folder = bench.folder / "n1"
    given = {
        "start": RUN.format(folder),
        "stop": f"kill $(cat {folder}/pid)",
        "pid": f"{folder}/pid",
        **commands,
    }
    shell = bench.shell()
    shell.node.variables["raft_commands"] = given  # type: ignore[index]
    return NodeProcess(shell, FakeSystem(), bench.recorder, HostClocks(bench.recorder, bench.clock))


@pytest.mark.parametrize("signal", ["INT", "KILL"])
def test_it_is_started_found_and_stopped_and_its_exit_has_no_status(
    bench: Bench, signal: str
) -> None:
    process = node(bench)
    assert not process.found()
    assert process.start()
    assert process.found()
    assert process.stop(signal, 10.0).ending is Ending.EXITED
    exited = bench.only(NodeExited)
    assert exited.latency is not None
    assert exited.status is None
    assert not process.found()


def test_the_commands_keep_the_locale_of_the_login(bench: Bench, monkeypatch) -> None:
    monkeypatch.delenv("LC_ALL", raising=False)
    folder, log = bench.folder / "n1", bench.folder / "locales"
    given = {
        "start": RUN.format(folder),
        "stop": f"kill $(cat {folder}/pid)",
        "pid": f"cat {folder}/pid",
    }
    logged = {use: f"echo {use}=${{LC_ALL-unset}} >>{log}; {line}" for use, line in given.items()}
    process = node(bench, **logged)
    assert process.start()
    assert process.stop("KILL", 10.0).ending is Ending.EXITED
    assert set(log.read_text().split()) == {f"{use}=unset" for use in given}


def without_stop(bench: Bench, default: str, traps: str) -> NodeProcess:
    folder = bench.folder / "n1"
    script = folder / "node.sh"
    shell = node(bench, start=f"setsid -f env --default-signal sh {script}").shell
    script.write_text(f"{traps}; echo $$ >{folder}/pid; while sleep 0.05; do :; done")
    del shell.node.variables["raft_commands"]["stop"]  # type: ignore[attr-defined]
    system = FakeSystem()
    system.stop_signal = default
    process = NodeProcess(shell, system, bench.recorder, HostClocks(bench.recorder, bench.clock))
    process.start()
    return process


@pytest.mark.parametrize("default", ["INT", "TERM"])
@pytest.mark.parametrize("signal", ["INT", "TERM"])
def test_without_a_stop_it_gets_the_requested_signal(
    bench: Bench, default: str, signal: str
) -> None:
    received = bench.folder / "received"
    traps = f'for name in INT TERM; do trap "echo $name >{received}; exit" $name; done'
    process = without_stop(bench, default, traps)
    assert process.stop(signal, 10.0).ending is Ending.EXITED
    assert bench.only(NodeSignalled).signal == received.read_text().strip() == signal
    assert f"kill -{signal} " in process.supervisor.planned(signal)  # type: ignore[attr-defined]


def test_an_ignored_signal_is_refused_unless_it_is_the_products_own(bench: Bench) -> None:
    process = without_stop(bench, "TERM", "trap '' INT TERM")
    with pytest.raises(TaskError, match="ignores SIGINT"):
        process.stop("INT", 10.0)
    assert process.stop("TERM", 0.2).ending is Ending.ALIVE
    assert process.stop("KILL", 10.0).ending is Ending.EXITED


def test_stop_signal_is_refused_if_a_command_decides_the_signal(bench: Bench) -> None:
    cluster = SimpleNamespace(names=["n1"], process=lambda _: node(bench))
    with pytest.raises(UsageError, match="n1 is stopped by `stop` of its `raft_commands`"):
        require_stop_signal(SimpleNamespace(cluster=cluster, limit=None), "INT")  # type: ignore[arg-type]


def test_what_brings_it_back_after_a_crash_is_stopped_too(bench: Bench) -> None:
    folder = bench.folder / "n1"
    again = f"rm -f {folder}/down; setsid -f {AGAIN.format(folder)} >/dev/null 2>&1"
    process = node(bench, start=again, stop=f"touch {folder}/down; kill $(cat {folder}/pid)")
    process.start()
    assert process.stop("KILL", 10.0).ending is Ending.EXITED
    assert not process.found()


def test_a_stop_that_does_not_keep_it_down_is_said(bench: Bench) -> None:
    folder = bench.folder / "n1"
    again = f"setsid -f {AGAIN.format(folder)} >/dev/null 2>&1"
    process = node(bench, start=again, stop="true")
    process.start()
    with pytest.raises(TaskError, match="n1 did not stay down"):
        process.stop("KILL", 1.0)
    (folder / "down").touch()


@pytest.mark.parametrize(
    ("commands", "reason"),
    [
        ({"start": "exit 7"}, "`start` of raft_commands ended with status 7"),
        ({"pid": "echo none"}, "`pid` of raft_commands printed none"),
        ({"pid": "no-such-program"}, "`pid` of raft_commands ended with status 127"),
    ],
)
def test_why_it_was_not_started_is_said(
    bench: Bench, commands: dict[str, str], reason: str
) -> None:
    with pytest.raises(NodeError, match=reason):
        node(bench, **commands).start()


@pytest.mark.parametrize("key", ["start", "stop", "pid"])
def test_a_script_that_other_users_can_change_is_not_run(bench: Bench, key: str) -> None:
    script = bench.folder / "control"
    script.write_text(f"touch {bench.folder}/ran")
    script.chmod(0o777)
    unsafe = {key: f"cd /; MODE=1 nohup sh {script}"}
    with pytest.raises(NodeError, match="every user can write to"):
        node(bench, **unsafe).start()
    node(bench).start()
    with pytest.raises(TaskError, match="every user can write to"):
        node(bench, **unsafe).stop("INT", 10.0)
    assert node(bench).found()
    assert not (bench.folder / "ran").exists()


def test_a_stop_that_fails_is_said(bench: Bench) -> None:
    process = node(bench, stop="echo not today >&2; exit 1")
    process.start()
    with pytest.raises(TaskError, match="not today"):
        process.stop("INT", 10.0)
    assert process.found()


def test_a_stop_that_leaves_it_running_is_said(bench: Bench) -> None:
    process = node(bench, stop="true")
    process.start()
    assert process.stop("INT", 0.3).ending is Ending.ALIVE


@pytest.mark.parametrize(
    ("given", "message", "hint"),
    [
        ("etcd", "must be {start: ..., stop: ..., pid: ...}, not 'etcd'", None),
        ({"start": "a", "stopp": "b", "pid": "c"}, "has no 'stopp'", "did you mean stop?"),
        ({"start": "a", "stop": "b"}, "is missing 'pid'", "pid is a command that prints its pid"),
    ],
)
def test_wrong_commands_are_refused(
    bench: Bench, given: Any, message: str, hint: str | None
) -> None:
    shell = bench.shell()
    shell.node.variables["raft_commands"] = given  # type: ignore[index]
    with pytest.raises(UsageError) as wrong:
        supervisor_of(FakeSystem(), shell.node, "bench")
    assert message in wrong.value.message
    assert (wrong.value.hint or "").startswith(hint or "")


def test_its_last_lines_are_those_of_its_log(bench: Bench) -> None:
    process = node(bench)
    assert "raft_output_file" in process.last_output(None)
    assert "If the output is discarded" in process.last_output(None)
    logs = process.shell.node.home / "logs"
    Path(logs).mkdir(parents=True)
    Path(logs, "toy.log").write_text("line 3 of its configuration is wrong\n")
    assert "line 3" in process.last_output(None)


def test_a_file_that_it_prints_to_is_its_log(bench: Bench) -> None:
    folder = bench.folder / "n1"
    process = node(bench, start=f"({RUN.format(folder)}) 2>{folder}/printed")
    process.start()
    shell = process.shell
    found = find_setup(FakeSystem(), "bench", "n1", dict(shell.node.variables), shell.transport)
    assert found["raft_output_file"] == f"{folder}/printed"


def test_a_kill_ends_a_node_that_ignores_other_signals(bench: Bench) -> None:
    start = RUN.format(bench.folder / "n1").replace("echo", 'trap "" TERM INT QUIT HUP; echo')
    process = node(bench, start=start)
    process.start()
    assert process.stop("KILL", 10.0).ending is Ending.EXITED
    assert not process.found()


@pytest.mark.parametrize(("timeout", "hundredths"), [(None, "800"), (2, "800"), ("10m", "60000")])
def test_a_longer_start_timeout_also_applies_before_the_process_appears(
    bench: Bench, timeout: object, hundredths: str
) -> None:
    shell = node(bench).shell
    shell.node.variables["raft_start_timeout"] = timeout  # type: ignore[index]
    process = NodeProcess(
        shell, FakeSystem(), bench.recorder, HostClocks(bench.recorder, bench.clock)
    )
    assert process.supervisor.variables["start_wait"] == hundredths
