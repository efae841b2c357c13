"""Measure the memory, threads and handles of a process, and whether they grow."""

from __future__ import annotations

import os
import statistics
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Sequence

__all__ = ["BOUNDS", "Usage", "grown", "halves"]

_TICKS = os.sysconf("SC_CLK_TCK")


@dataclass(frozen=True, slots=True)
class Usage:
    """A sample of a process's resource usage. ``cpu`` is cumulative."""

    handles: float
    threads: float
    memory: float
    cpu: float = 0.0

    @classmethod
    def of(cls, pid: int) -> Usage:
        """Sample a process. Memory is in MiB and CPU time in seconds."""
        process = Path(f"/proc/{pid}")
        status = dict(
            line.split(":", 1) for line in (process / "status").read_text("ascii").splitlines()
        )
        stat = (process / "stat").read_text("ascii").rpartition(")")[2].split()
        return cls(
            handles=len(os.listdir(process / "fd")),  # noqa: PTH208 - their names suffice
            threads=int(status["Threads"]),
            memory=int(status["VmRSS"].split()[0]) / 1024,
            cpu=(int(stat[11]) + int(stat[12])) / _TICKS,
        )


BOUNDS = Usage(handles=3, threads=3, memory=8.0)
"""The allowed growth. It is not zero because a scrape or connection may be in progress."""


def halves(seen: Sequence[Usage]) -> tuple[Usage, Usage]:
    """Return the median usage in the second and in the last quarter of the samples.

    The first quarter is a warm-up, during which modules are imported and pools are filled.
    """
    quarter = len(seen) // 4
    assert quarter, "at least four samples are required"
    return _usual(seen[quarter : 2 * quarter]), _usual(seen[-quarter:])


def _usual(seen: Sequence[Usage]) -> Usage:
    return Usage(
        statistics.median(usage.handles for usage in seen),
        statistics.median(usage.threads for usage in seen),
        statistics.median(usage.memory for usage in seen),
    )


def grown(before: Usage, after: Usage, bounds: Usage = BOUNDS) -> list[str]:
    """Return a description of each resource that has grown by more than ``bounds``."""
    return [
        f"{name}: {getattr(before, name):g}, later {getattr(after, name):g}"
        for name in ("handles", "threads", "memory")
        if getattr(after, name) - getattr(before, name) > getattr(bounds, name)
    ]
