"""Time: the clocks we read, a fake one for tests, and a host's clock mapped to ours.

All measured times are on the controller's monotonic clock, in seconds. Wall time is for people. A
host's monotonic clock starts anywhere, so a stamp taken there means nothing here until it is mapped
(`HostClock`), and a mapped stamp is an interval, never a number.
"""

from __future__ import annotations

import re
import time
from pathlib import Path
from typing import TYPE_CHECKING, Protocol

from raftfleet.record import Record

if TYPE_CHECKING:
    import threading

__all__ = ["Clock", "Deadline", "FakeClock", "HostClock", "SystemClock", "boot_id", "seconds_in"]

_NUMBER = re.compile(r"\d+(?:\.\d+)?")
_DURATION = re.compile(r"(\d+(?:\.\d+)?)(ms|s|m|h|d|w)")
_UNITS = {"ms": 0.001, "s": 1.0, "m": 60.0, "h": 3600.0, "d": 86400.0, "w": 604800.0}


def seconds_in(given: object) -> float | None:
    """Return the seconds of a duration, None if it is not one.

    A duration is a number, also as text, or has units as Prometheus writes them: `1h30m`.
    """
    if isinstance(given, int | float) and not isinstance(given, bool):
        return float(given)
    if not isinstance(given, str):
        return None
    if _NUMBER.fullmatch(given):
        return float(given)
    parts = _DURATION.findall(given)
    if not parts or "".join(number + unit for number, unit in parts) != given:
        return None
    return sum(float(number) * _UNITS[unit] for number, unit in parts)


def boot_id() -> str:
    """Return the id of this machine's current boot, since which its boot clock runs."""
    return Path("/proc/sys/kernel/random/boot_id").read_text(encoding="ascii").strip()


class Clock(Protocol):
    """The clock functions that raftfleet uses; all times are in seconds."""

    def monotonic(self) -> float:
        """Return seconds on the monotonic clock, which stops while the machine is suspended."""
        ...

    def boottime(self) -> float:
        """Return seconds on the boot clock, which goes on while the machine is suspended."""
        ...

    def wall(self) -> float:
        """Return Unix time, for people only."""
        ...

    def wait(self, condition: threading.Condition, timeout: float) -> bool:
        """Wait on a condition whose lock is held; return whether it was notified in time."""
        ...


class SystemClock:
    """The machine's own clocks."""

    def monotonic(self) -> float:
        """Return seconds on the monotonic clock."""
        return time.monotonic()

    def boottime(self) -> float:
        """Return seconds on the boot clock."""
        return time.clock_gettime(time.CLOCK_BOOTTIME)

    def wall(self) -> float:
        """Return Unix time."""
        return time.time()

    def wait(self, condition: threading.Condition, timeout: float) -> bool:
        """Wait on a condition whose lock is held; return whether it was notified in time."""
        return condition.wait(timeout)


class FakeClock:
    """A clock that moves only by `advance`, `suspend` and `wait`.

    A wait advances time by its whole timeout at once and reports that nobody notified: code with
    deadlines runs in microseconds.
    """

    def __init__(self, start: float = 1000.0, wall: float = 1_795_000_000.0) -> None:
        self._now = start
        self._boot_offset = 0.0
        self._wall_offset = wall - start

    def monotonic(self) -> float:
        """Return the fake now."""
        return self._now

    def boottime(self) -> float:
        """Return the fake now plus all suspensions so far."""
        return self._now + self._boot_offset

    def wall(self) -> float:
        """Return the fake Unix time."""
        return self._now + self._boot_offset + self._wall_offset

    def advance(self, seconds: float) -> None:
        """Let time pass."""
        self._now += seconds

    def suspend(self, seconds: float) -> None:
        """Let the machine sleep: boot time and wall time go on, monotonic time does not."""
        self._boot_offset += seconds

    def wait(self, condition: threading.Condition, timeout: float) -> bool:  # noqa: ARG002
        """Advance by the whole timeout; nobody notifies."""
        self.advance(max(timeout, 0.0))
        return False


class Deadline(Record, frozen=True):
    """A point on a clock by which something must have happened; it was set ``seconds`` ahead."""

    clock: Clock
    at: float
    seconds: float

    @classmethod
    def after(cls, seconds: float, clock: Clock) -> Deadline:
        """Return the deadline that lies this many seconds ahead."""
        return cls(clock, clock.monotonic() + seconds, seconds)

    @property
    def left(self) -> float:
        """Seconds until the deadline, never negative."""
        return max(0.0, self.at - self.clock.monotonic())

    @property
    def passed(self) -> bool:
        """Whether the deadline has passed."""
        return self.clock.monotonic() >= self.at


class HostClock(Record, frozen=True):
    """A host's monotonic clock, mapped to ours by the mid-point of one request (Cristian 1989).

    The host read its clock somewhere between ``sent`` and ``received`` on ours, so any stamp of
    the host maps to ours within half of that round trip.
    """

    sent: float
    received: float
    theirs: float

    @property
    def uncertainty(self) -> float:
        """Half the round trip, in seconds: the bound of every mapped stamp."""
        return (self.received - self.sent) / 2

    def ours(self, theirs: float) -> tuple[float, float]:
        """Map a stamp of the host to an interval (lo, hi) on our monotonic clock."""
        passed = theirs - self.theirs
        return self.sent + passed, self.received + passed
