"""Check that `raftfleet serve` does not leak memory, threads or file descriptors.

    python -m tests.soak [--minutes 60] [--name soak-PID]

Requires root. It runs simulated nodes on three sandbox hosts. Each round lasts five minutes, or a
quarter of the total time if that is shorter. A round includes a scheduled drill, a drill from
another process, a disconnected host and a configuration reload. Two endpoints are scraped every
five seconds.

The exit status is 1 if usage grows by more than `usage.BOUNDS` between the second and the last
quarter of the test.
"""

# ruff: noqa: T201
from __future__ import annotations

import argparse
import os
import sys
import tempfile
import time
from pathlib import Path
from typing import TYPE_CHECKING

from raftfleet import sandbox
from raftfleet.errors import ExitCode
from tests.e2e.conftest import Fleet
from tests.e2e.daemon import serving
from tests.soak.simulated_day import SimulatedDay, schedule
from tests.soak.usage import BOUNDS, Usage, grown, halves

if TYPE_CHECKING:
    from raftfleet.sandbox import Sandbox

_LONGEST_ROUND = 300.0
_DISCONNECTED = 30.0


def _fleet(box: Sandbox, folder: Path) -> Fleet:
    path = folder / "hosts.yml"
    variables = "ansible_user: root\n    robustmq_binary: simulator\n    robustmq_era: fast"
    path.write_text(box.inventory().replace("ansible_user: root", variables, 1))
    fleet = Fleet(box.name, folder, path)
    fleet.up()
    return fleet


def _round(day: SimulatedDay, seconds: float) -> list[Usage]:
    """Run one round that lasts ``seconds``, and return the resource usage samples."""
    ends = time.monotonic() + seconds
    day.drill_beside()
    seen = day.scrape(seconds / 5)
    day.lose_host(_DISCONNECTED)
    day.reload()
    return seen + day.scrape(ends - time.monotonic())


def _print_usage(minute: float, seen: list[Usage]) -> None:
    last = seen[-1]
    print(
        f"{minute:5.0f} min  {last.handles:3.0f} handles  {last.threads:3.0f} threads"
        f"  {last.memory:6.1f} MiB  {last.cpu:6.1f} s of CPU time",
        flush=True,
    )


def main() -> int:
    """Run all rounds and print the result."""
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0] if __doc__ else None)
    parser.add_argument("--minutes", type=float, default=60)
    parser.add_argument("--name", default=f"soak-{os.getpid()}")
    arguments = parser.parse_args()
    if os.geteuid() != 0:
        parser.error("sandbox hosts need root")
    seen: list[Usage] = []
    length = min(_LONGEST_ROUND, 15 * arguments.minutes)
    with tempfile.TemporaryDirectory() as name, sandbox.running(arguments.name) as box:
        fleet = _fleet(box, Path(name))
        config = fleet.write("soak.yml", schedule(length))
        with serving(fleet, "--config", config) as daemon:
            day = SimulatedDay(fleet, box.hosts[-1], daemon)
            began = time.monotonic()
            while (spent := time.monotonic() - began) < 60 * arguments.minutes:
                seen += _round(day, min(length, 60 * arguments.minutes - spent))
                _print_usage((time.monotonic() - began) / 60, seen)
            troubles, drilled = day.troubles(), daemon.log().count('msg="drill ended"')
            code = daemon.end()
    before, after = halves(seen)
    for what, usage in (("second quarter", before), ("last quarter", after)):
        print(
            f"{what}: {usage.handles:g} handles, {usage.threads:g} threads, {usage.memory:.1f} MiB"
        )
    print(f"{len(seen)} samples, {drilled} scheduled drills, exit code {code}; allowed: {BOUNDS}")
    wrong = [*troubles, *grown(before, after)]
    wrong += [] if drilled else ["no scheduled drill ran"]
    print("\n".join(wrong) or "no leak detected")
    return 1 if wrong or code not in {0, ExitCode.INTERRUPTED} else 0


if __name__ == "__main__":
    sys.exit(main())
