"""Signals a process on a host and measures when it exits. It needs Python 3.6 or newer.

The arguments are ``PID START SIGNAL GRACE [SEND HOLD WAITS]``:

* START is the process's start time (field 22 of /proc/PID/stat), which guards against PID reuse.
* SIGNAL is the signal number, and GRACE is the seconds to wait for the exit.
* SEND is a shell command, such as `systemctl stop`, to run instead of sending the signal.
* HOLD is a shell command that runs after SEND and prevents an automatic restart.
* WAITS is set if SEND blocks until the exit. The start of SEND then counts as the signal's time.

The output consists of `KEY VALUE...` lines. Each time is a lower and an upper bound in seconds
since boot. Exit status 3 means that the host's kernel or Python is too old and nothing was sent.
Exit status 4 means that SEND failed.
"""

from __future__ import annotations

import os
import select
import signal
import sys
import time

BOOTTIME = 7  # CLOCK_BOOTTIME, for which Python 3.6 has no name
SLACK = 0.001  # seconds for the wake-up after the exit and for reading the clock
UNKNOWN_DELAY = 0.01  # assumed scheduling delay if the kernel does not report it


def now() -> float:
    """Return seconds on the boot clock."""
    return time.clock_gettime(BOOTTIME)


def running(pid: int, start: str) -> bool:
    """Return whether the process with this start time is running. A zombie counts as exited."""
    try:
        with open(f"/proc/{pid}/stat", "rb") as file:  # noqa: PTH123 - pathlib costs 10 ms to import
            fields = file.read().rpartition(b")")[2].split()
    except OSError:
        return False
    return fields[19].decode() == start and fields[0] not in (b"Z", b"X")


def queued(process: str = "self") -> float:
    """Return the total seconds that a process has waited for a CPU, or -1 if unknown.

    Such waiting delays the timestamps that the process takes, so it widens the reported time interval.
    """
    try:
        with open(f"/proc/{process}/schedstat") as file:  # noqa: PTH123
            return int(file.read().split()[1]) / 1e9
    except (OSError, IndexError):
        return -1.0


def ignored(pid: int) -> str:
    """Return the mask of the signals that the process ignores."""
    with open(f"/proc/{pid}/status") as file:  # noqa: PTH123
        return next((line.split()[1] for line in file if line.startswith("SigIgn:")), "")


def report(key: str, *values: object) -> None:
    """Print a `KEY VALUE...` line for the controller, and flush it in case SSH disconnects."""
    shown = (f"{value:.6f}" if isinstance(value, float) else str(value) for value in values)
    sys.stdout.write(" ".join((key, *shown)) + "\n")
    sys.stdout.flush()


def first_end(handles: list[int], seconds: float) -> tuple[int, tuple[float, float]] | None:
    """Wait up to ``seconds`` for the first of several processes, given as pidfds, to exit.

    Returns that process's pidfd and its earliest and latest possible exit time, or None on timeout.
    """
    poller = select.poll()
    for handle in handles:
        poller.register(handle, select.POLLIN)
    before = queued()
    ready = [handle for handle, _ in poller.poll(max(seconds, 0) * 1000)]
    if not ready:
        return None
    end = now()
    lag = queued() - before + SLACK if before >= 0 else UNKNOWN_DELAY
    return next(handle_candidate for handle_candidate in handles if handle_candidate in ready), (
        end - lag,
        end,
    )


def by_descriptor(handle: int, grace: float) -> tuple[float, float] | None:
    """Wait on a pidfd for a process to exit; return the earliest and latest possible exit time."""
    ended = first_end([handle], grace)
    return ended[1] if ended else None


def by_polling(pid: int, start: str, grace: float) -> tuple[float, float] | None:
    """Poll until a process exits; return its earliest and latest possible exit time.

    Returns None after ``grace`` seconds. This is the fallback for hosts without pidfd support.
    """
    until = now() + grace
    alive = now()
    while running(pid, start):
        if alive > until:
            return None
        time.sleep(0.001)
        alive = now()
    return alive - 0.001, now()


def report_end(gone: tuple[float, float] | None, before: float) -> None:
    """Print the earliest and latest possible time at which the signalled process exited."""
    if gone is None:
        report("alive", "yes")
    else:
        report("gone", max(gone[0], before), gone[1])
    report("ended", now())


def by_command(handle: int, line: str, grace: float, *, waits: bool) -> tuple[float, float] | None:
    """End a process with a shell command, such as `systemctl stop`, and time its exit."""
    before = now()
    child = os.spawnlp(os.P_NOWAIT, "sh", "sh", "-c", line)  # noqa: S606
    if waits:
        report("asked", before, now())
    ended = first_end([handle, os.pidfd_open(child)], grace)
    report("signalled", before, now())
    if ended and ended[0] == handle:
        return ended[1]
    if ended and os.waitpid(child, 0)[1]:
        sys.exit(4)
    return by_descriptor(handle, grace - (now() - before))


def main(
    pid: int, start: str, number: int, grace: float, send: str = "", hold: str = "", waits: str = ""
) -> None:
    """Verify the process's identity, signal it, wait for its exit and print the times."""
    report("began", now())
    handle = None
    if hasattr(os, "pidfd_open") and hasattr(signal, "pidfd_send_signal"):
        try:
            handle = os.pidfd_open(pid)
        except ProcessLookupError:
            report("absent", "yes")
            return
        except OSError:
            handle = None
    if send and handle is None:
        sys.exit(3)
    if not running(pid, start):  # after pidfd_open, so PID reuse is harmless
        report("absent", "yes")
        return
    report("method", "pidfd" if handle is not None else "looking")
    report("sigign", ignored(pid))
    before = now()
    if send and handle is not None:
        line = f"{send} && {{ {hold or ':'}; }}"
        init_queued = queued("1")
        gone = by_command(handle, line, grace, waits=bool(waits))
        if init_queued >= 0:
            report("init_lag", queued("1") - init_queued)
        report_end(gone, before)
        return
    try:
        if handle is not None:
            signal.pidfd_send_signal(handle, number)
        else:
            os.kill(pid, number)
    except ProcessLookupError:
        report("absent", "yes")
        return
    report("signalled", before, now())
    left = grace - (now() - before)
    gone = by_descriptor(handle, left) if handle is not None else by_polling(pid, start, left)
    report_end(gone, before)


if __name__ == "__main__":
    try:
        main(int(sys.argv[1]), sys.argv[2], int(sys.argv[3]), float(sys.argv[4]), *sys.argv[5:])
    except AttributeError:
        sys.exit(3)
