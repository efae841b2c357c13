"""`drill crash --repeat` on a real cluster: its percentiles beside a plain client loop, and as the gate of a build.

    python -m tests.bench.repeated etcd|patroni [--runs 50]
    python -m tests.bench.repeated gate [--runs 20] [--builds 20]

The loop times a failover by itself: from the last answer in which the old leader led to the first of the new one.
The gate is a limit for the median on etcd, halfway to what twice the election timeout gives. These take up to an
hour, so `make bench` leaves them out. Exit status 1: the figures disagree, or the gate is wrong.
"""

# ruff: noqa: T201
from __future__ import annotations

import argparse
import math
import signal
import sys
import tempfile
from dataclasses import replace
from itertools import pairwise
from pathlib import Path

import yaml

from raftfleet.errors import ExitCode
from raftfleet.journal import is_series, list_runs
from raftfleet.session.series import read_series
from tests.e2e.client_loop import ClientLoop, EtcdMember, PatroniMember
from tests.published.page import defects
from tests.published.trial import deployed, raftfleet

CLUSTER = replace(defects()["patroni_2787"], release=lambda _: {}, variables={}, before="")
LOOPS = {"etcd": (EtcdMember, 0.01), "patroni": (PatroniMember, 0.25)}
ELECTION_MS = 500
LIMIT = f"p50 {2 * ELECTION_MS}ms"
SLACK = 0.05
"""Seconds that a loop's question may take."""


def beside_loop(system: str, runs: int, folder: Path) -> bool:
    """Print the percentiles of both; return whether they agree within the loop's period at both ends."""
    member, period = LOOPS[system]
    cluster = replace(CLUSTER, inventory=f"inventory/{system}-sandbox.yml")
    with deployed(cluster, "", folder, disk_mb=2048) as words:
        hosts = yaml.safe_load((folder / "hosts.yml").read_text())["all"]["children"]["raft"]
        addresses = {name: host["ansible_host"] for name, host in hosts["hosts"].items()}
        with ClientLoop(addresses, member, period) as loop:
            code = raftfleet(folder, "drill", "crash", "--repeat", str(runs), *words)
    took = [loop.led[new][1] - loop.last_led[old] for old, new in pairwise(sorted(loop.led))]
    (folder / "loop.txt").write_text("".join(f"{seconds:.3f}\n" for seconds in took))
    took.sort()
    series = read_series(max(filter(is_series, list_runs(folder / "drill"))))
    print(f"exit code {code}; failovers: {len(series.durations('failover'))}, loop {len(took)}")
    agree = code == ExitCode.PASSED
    for found in series.percentiles("failover"):
        ours, theirs = found.seconds, took[math.ceil(len(took) * found.percent / 100) - 1]
        print(
            f"p{found.percent:g}: {ours.lo:.2f}-{ours.hi:.2f} s, loop {theirs:.2f} s, "
            f"{theirs / ours.hi:.2f} times as long"
        )
        agree = agree and ours.lo <= theirs <= ours.hi + 2 * (period + SLACK)
    return agree


def gate(runs: int, builds: int, folder: Path) -> bool:
    """Return whether the gate fails a build with twice the election timeout, and passes the usual one each time."""
    codes: dict[int, list[int]] = {}
    for timeout, times in ((2 * ELECTION_MS, 1), (ELECTION_MS, builds)):
        settings = {"etcd_election_timeout": timeout, "etcd_heartbeat_interval": 50}
        cluster = replace(CLUSTER, inventory="inventory/etcd-sandbox.yml", variables=settings)
        own = folder / str(timeout)
        with deployed(cluster, "", own) as words:
            asked = ("crash", "--repeat", str(runs), "--max-failover", LIMIT, *words)
            for _ in range(times):
                codes.setdefault(timeout, []).append(raftfleet(own, "drill", *asked))
                print(f"election timeout {timeout} ms: exit code {codes[timeout][-1]}", flush=True)
    return list(codes.values()) == [[ExitCode.DRILL_FAILED], [ExitCode.PASSED] * builds]


def main() -> int:
    """Measure and print."""
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(128 + signal.SIGTERM))  # hosts are removed
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0] if __doc__ else None)
    parser.add_argument("what", choices=(*LOOPS, "gate"))
    parser.add_argument("--runs", type=int)
    parser.add_argument("--builds", type=int, default=20)
    asked = parser.parse_args()
    folder = Path(tempfile.mkdtemp(prefix="repeated-")) / asked.what
    print(f"runs and screens: {folder}", flush=True)
    if asked.what == "gate":
        return 0 if gate(asked.runs or 20, asked.builds, folder) else 1
    return 0 if beside_loop(asked.what, asked.runs or 50, folder) else 1


if __name__ == "__main__":
    raise SystemExit(main())
