"""The worker process of a validation, which carries out one job and exits.

The worker reads its pickled job from standard input. A further byte there requests a clean stop.
If standard input is closed, the parent has died and the worker exits immediately. The hosts then
undo its faults by themselves, as they do when any other raftfleet process is killed.

The worker prints replies to standard output, as lines that start with `REPLY`. All other lines are
text for the user.
"""

from __future__ import annotations

import base64
import os
import pickle
import signal
import sys
import threading
from typing import Final

from raftfleet.debug_log import internal_error_text, start_debug
from raftfleet.errors import ExitCode, RaftfleetError
from raftfleet.record import Record

from .jobs import Context

__all__ = ["REPLY", "Failure", "Finished", "RunCreated", "main"]

REPLY: Final = b"\x1e"
"""The ASCII record separator. Text from hosts cannot contain it, because it is escaped there."""


class RunCreated(Record, frozen=True):
    """A message from a worker process to its parent: it has created the run directory ``run``."""

    run: str


class Finished(Record, frozen=True):
    """The last message from a worker process to its parent if its job returned, with the result."""

    result: object


class Failure(Record, frozen=True):
    """The last message from a worker process to its parent if its job raised an error.

    The parent creates this message itself if the worker died.
    """

    message: str
    exit_code: ExitCode = ExitCode.DEFECT


def main() -> None:
    """Read a job from standard input, carry it out and print its result."""
    stop = threading.Event()
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, lambda *_: stop.set())
    try:
        job, options, debug = pickle.load(sys.stdin.buffer)  # noqa: S301 - from the parent process
    except (EOFError, pickle.UnpicklingError):
        sys.exit(ExitCode.INTERRUPTED)
    threading.Thread(target=_follow_parent, args=(stop,), daemon=True).start()
    if debug:
        start_debug(sys.stderr)
    try:
        _reply(Finished(job.run(options, Context(stop, lambda run: _reply(RunCreated(run))))))
    except RaftfleetError as error:
        _reply(Failure(str(error), error.exit_code))
    except Exception as error:  # noqa: BLE001 - the parent reports it, and the other clusters continue
        _reply(
            Failure(
                internal_error_text(f"internal error in raftfleet: {type(error).__name__}: {error}")
            )
        )
    os._exit(0)  # a normal exit would wait for the lock on standard input


def _follow_parent(stop: threading.Event) -> None:
    while sys.stdin.buffer.read(1):
        stop.set()
    os._exit(ExitCode.INTERRUPTED)


def _reply(reply: RunCreated | Finished | Failure) -> None:
    sys.stdout.flush()
    sys.stdout.buffer.write(b"\n" + REPLY + base64.b64encode(pickle.dumps(reply)) + b"\n")
    sys.stdout.buffer.flush()
