"""Real worker processes: their replies, their secrets, and their end when the parent dies."""

from __future__ import annotations

import os
import signal
import subprocess
import sys
from pathlib import Path
from typing import TYPE_CHECKING

import pytest

from raftfleet.errors import ExitCode
from raftfleet.session import RunOptions
from raftfleet.validate.worker import Failure, Finished
from raftfleet.validate.workers import Workers
from tests.e2e.daemon import until
from tests.validate import sample_jobs

if TYPE_CHECKING:
    from collections.abc import Iterator

    from raftfleet.validate.workers import Message

REPOSITORY = Path(__file__).parents[2]


@pytest.fixture
def workers(monkeypatch: pytest.MonkeyPatch) -> Iterator[Workers]:
    monkeypatch.setenv("PYTHONPATH", str(REPOSITORY))
    made = Workers()
    yield made
    made.close()


def receive(workers: Workers) -> Message:
    received = workers.receive(120)
    assert received is not None
    return received[1]


def test_a_worker_stops_cleanly_on_request(workers: Workers) -> None:
    workers.start("east", sample_jobs.AwaitStop(), RunOptions())
    assert str(receive(workers)).startswith("waiting")
    workers.stop("east")
    assert receive(workers) == Finished("east stopped")


def test_a_worker_that_dies_is_reported(workers: Workers) -> None:
    workers.start("east", sample_jobs.AwaitStop(), RunOptions())
    os.kill(int(str(receive(workers)).split()[1]), signal.SIGKILL)
    assert receive(workers) == Failure("raftfleet's worker process was killed by signal 9")


def test_an_internal_error_is_reported(workers: Workers) -> None:
    workers.start("east", sample_jobs.Variable("missing"), RunOptions())
    reply = receive(workers)
    assert isinstance(reply, Failure)
    assert (reply.exit_code, "KeyError" in reply.message) == (ExitCode.DEFECT, True)


def test_workers_exit_when_their_parent_is_killed() -> None:
    program = "from tests.validate.sample_jobs import parent_of_two; parent_of_two()"
    parent = subprocess.Popen(
        [sys.executable, "-c", program],
        env={**os.environ, "PYTHONPATH": str(REPOSITORY)},
        stdout=subprocess.PIPE,
        text=True,
    )
    with parent:
        assert parent.stdout is not None
        pids = [int(parent.stdout.readline().split()[1]) for _ in range(2)]
        assert all(map(sample_jobs.is_running, pids))
        parent.kill()
    until(lambda: not any(map(sample_jobs.is_running, pids)), "the workers have exited")
