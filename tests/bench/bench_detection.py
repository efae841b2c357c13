"""Measure how soon the history reports a slowdown, and its false alarms, beside Apache Otava.

    python -m tests.bench.bench_detection [--clusters 200] [--peer-clusters 10] [--seed 0]

A cluster has 20 series that are drawn from measured timings, and is evaluated after every night.
A change begins after 30 nights, and no recorded setting points to it. A series that has had a false
alarm by then is left out of the detection rates. Otava is slower, so it gets only the first clusters.

Measured for Otava 0.8 with its defaults, on 10 clusters: every unchanged cluster has an alarm in 90
nights. It reports 99.3% of the doublings within 6 runs (typically by run 2), every hundredfold exit
within 2 runs, and every drift within 60 runs (typically by run 13). docs/measurements.md has
raftfleet's rates.
"""

# ruff: noqa: T201

import argparse
import json
import subprocess
from collections.abc import Callable
from pathlib import Path
from statistics import mean, median
from typing import NamedTuple

from tests.bench.peers import peer
from tests.judge.history.series import MEASURED, drawn, first_alarm
lazy from raftfleet.judge.history import Sample

type Tool = Callable[[list[list[Sample]]], list[int | None]]

NIGHTS, BEFORE, SERIES = 90, 30, 20
WANTED_FALSE_ALARMS = 0.05


class Slowdown(NamedTuple):
    name: str
    factors: list[float]
    measures: list[str]
    wanted: float


SLOWDOWNS = (
    Slowdown("doubling, within 6 runs", [2.0] * 6, [*MEASURED], 0.95),
    Slowdown("hundredfold exit, within 2 runs", [100.0] * 2, ["exit"], 1.0),
    Slowdown("2% a night, within 60 runs", [1.02**n for n in range(1, 61)], [*MEASURED], 0.95),
)


def raftfleet(series: list[list[Sample]]) -> list[int | None]:
    return [*map(first_alarm, series)]


def otava(series: list[list[Sample]]) -> list[int | None]:
    values = json.dumps([[sample.midpoint for sample in samples] for samples in series])
    command = [peer("python"), "-P", "-Wignore", str(Path(__file__).with_name("otava_alarms.py"))]
    return list(json.loads(subprocess.check_output(command, input=values, text=True)))


def measure(tool: Tool, clusters: int, seed: int) -> bool:
    """Print a tool's rates, and return whether they meet the targets."""
    print(f"{tool.__name__}, {clusters} clusters")
    each = SERIES // len(MEASURED)

    def alarms(name: str, factors: list[float]) -> list[int | None]:
        return tool([drawn(name, factors, (seed, index)) for index in range(clusters * each)])

    unchanged = [alarms(name, [1.0] * NIGHTS) for name in MEASURED]
    alarmed = {index // each for found in unchanged for index, runs in enumerate(found) if runs}
    print(f"  unchanged clusters with an alarm: {len(alarmed) / clusters:.1%}", flush=True)
    met = len(alarmed) / clusters <= WANTED_FALSE_ALARMS
    for slowdown in SLOWDOWNS:
        rates, delays = {}, []
        for name in slowdown.measures:
            found = alarms(name, [1.0] * BEFORE + slowdown.factors)
            timely = [runs - BEFORE for runs in found if runs and runs > BEFORE]
            rates[name] = len(timely) / (len(timely) + found.count(None))
            delays += timely
        parts = ", ".join(f"{name} {rate:.1%}" for name, rate in rates.items())
        rate = mean(rates.values())
        print(f"  {slowdown.name}: {rate:.1%} ({parts}), median {median(delays or [0]):g} runs")
        met &= rate >= slowdown.wanted
    return met


def main() -> int:
    """Run the benchmark. Return 1 if raftfleet misses a target."""
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0] if __doc__ else None)
    parser.add_argument("--clusters", type=int, default=200)
    parser.add_argument("--peer-clusters", type=int, default=10)
    parser.add_argument("--seed", type=int, default=0)
    options = parser.parse_args()
    met = measure(raftfleet, options.clusters, options.seed)
    if options.peer_clusters:
        measure(otava, options.peer_clusters, options.seed)
    return int(not met)


if __name__ == "__main__":
    raise SystemExit(main())
