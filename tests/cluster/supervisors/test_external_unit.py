"""A unit whose systemd cannot be queried, and a unit with a long `ExecStartPre=`."""

import os
from itertools import count
from types import SimpleNamespace

import pytest

from raftfleet.cluster.hosts.host_clocks import HostClocks
from raftfleet.cluster.hosts.host_shell import HostShell
from raftfleet.cluster.process import node_process
from raftfleet.cluster.supervisors import external_supervisor
from raftfleet.drills.preflight.stop_signal import require_stop_signal
from raftfleet.errors import NodeError, TaskError, UsageError
from raftfleet.journal import events as ev
from raftfleet.testing.system import FakeSystem
from raftfleet.transport import LocalOptions, make_transport
from tests.cluster.test_privileges import node


def shell_with(systemctl, tmp_path, monkeypatch):
    (tmp_path / "systemctl").write_text(f"#!/bin/sh\ncd {tmp_path}\n{systemctl}\n")
    (tmp_path / "systemctl").chmod(0o755)
    monkeypatch.setenv("PATH", f"{tmp_path}:{os.environ['PATH']}")
    return HostShell(
        node("db"),
        "raft",
        make_transport("h1", LocalOptions()),
        root=str(tmp_path),
        supervisor=external_supervisor(FakeSystem(), node("db"), "raft"),
    )


@pytest.mark.parametrize("script", ["record.sh", "setup.sh"])
def test_a_failed_query_is_an_error(tmp_path, monkeypatch, script):
    shell = shell_with("echo Failed to connect to bus >&2; exit 1", tmp_path, monkeypatch)
    with pytest.raises(TaskError, match=r"cannot query systemd .*db\.service: Failed to connect"):
        shell.ask(script, timeout=30)


PREPARING_UNIT = """
case $* in
  start*) echo >>starts ;;
  *=SubState*) [ -f main ] && echo start || echo start-pre ;;
  *=MainPID,*) printf '%s\\n' LoadState=loaded ActiveState=activating MainPID=$(cat main || echo 0) ;;
esac 2>/dev/null
"""


@pytest.mark.parametrize("finishes", [True, False])
def test_a_start_outlasts_its_timeout_while_the_preparation_advances(
    bench, tmp_path, monkeypatch, finishes
):
    monkeypatch.setattr(node_process, "_PREPARATION_SLICE", 1)
    shell, calls = shell_with(PREPARING_UNIT, tmp_path, monkeypatch), count(1)
    clocks = HostClocks(bench.recorder, bench.clock)
    process = node_process.NodeProcess(shell, FakeSystem(), bench.recorder, clocks)
    process.supervisor.starts_within = 0.0

    def advances():
        call = next(calls)
        if finishes and call == 3:
            (tmp_path / "main").write_text(str(os.getpid()))
        return call <= 3

    if finishes:
        assert process.start(advances=advances)
        assert bench.only(ev.NodeStarted).incarnation.pid == os.getpid()
    else:
        with pytest.raises(NodeError, match="its ExecStartPre= command has not finished"):
            process.start(advances=advances)
    assert (next(calls), (tmp_path / "starts").read_text()) == (4 if finishes else 5, "\n")


def test_stop_signal_is_accepted_only_if_the_unit_sends_it(tmp_path, monkeypatch):
    shell = shell_with(
        "case $* in *=KillSignal*) echo 2 ;; *) exit 1 ;; esac", tmp_path, monkeypatch
    )
    process = SimpleNamespace(shell=shell, supervisor=shell.supervisor)
    cluster = SimpleNamespace(names=["n1"], process=lambda _: process)
    control = SimpleNamespace(cluster=cluster, limit=None)
    require_stop_signal(control, "INT")
    with pytest.raises(UsageError, match=r"n1 is stopped by the unit db\.service, with SIGINT"):
        require_stop_signal(control, "TERM")


@pytest.mark.parametrize(("shown", "folder"), [("/srv", "/srv"), ("!/srv/a", "/srv/a"), ("", "")])
def test_a_stopped_units_paths_are_relative_to_its_directory(tmp_path, monkeypatch, shown, folder):
    systemctl = f"""case $* in
      *=WorkingDirectory*) echo '{shown}' ;;
      *=MainPID,*) printf '%s\\n' LoadState=loaded ActiveState=inactive MainPID=0 ;;
    esac"""
    reply = shell_with(systemctl, tmp_path, monkeypatch).ask("setup.sh", timeout=30)
    assert reply.last("folder") == folder
