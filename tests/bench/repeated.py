"""Validate `drill crash --repeat` on a real cluster, against a client loop or as a CI gate.

    python -m tests.bench.repeated etcd|patroni [--runs 50]
    python -m tests.bench.repeated gate [--runs 20] [--builds 20]

The first form compares the failover percentiles with those of an independent client. That client
measures from the old leader's last response as leader to the new leader's first.

The second form sets a limit on etcd's median failover time. The limit must pass the normal election
timeout and fail a doubled one.

Each form takes up to an hour, so `make bench` omits them. The exit status is 1 on a mismatch.

Measured: a limit of 1 s fails etcd with an election timeout of 1 s, and passes it with 0.5 s in 20
of 20 series. With Python 3.11, the percentiles differed from the client's by at most 0.4 s.
"""

# ruff: noqa: T201

import argparse
import math
import signal
import sys
import tempfile
from dataclasses import replace
from itertools import pairwise
from pathlib import Path

import yaml

from raftfleet.commands.series import read_series
from raftfleet.errors import ExitCode
from raftfleet.journal import is_series, list_runs
from tests.e2e.client_loop import ClientLoop, EtcdMember, PatroniMember
from tests.published.page import defects
from tests.published.trial import deployed, raftfleet

CLUSTER = replace(defects()["patroni_2787"], release=lambda _: {}, variables={}, before="")
LOOPS = {"etcd": (EtcdMember, 0.01), "patroni": (PatroniMember, 0.25)}
ELECTION_MS = 500
LIMIT = f"p50 {2 * ELECTION_MS}ms"
SLACK = 0.05
"""Seconds allowed for one request of the client loop."""


def beside_loop(system: str, runs: int, folder: Path) -> bool:
    """Print both sets of percentiles, and return whether they agree within the polling error."""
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
    for percentile in series.percentiles("failover"):
        ours, theirs = percentile.seconds, took[math.ceil(len(took) * percentile.percent / 100) - 1]
        print(
            f"p{percentile.percent:g}: {ours.lo:.2f}-{ours.hi:.2f} s, loop {theirs:.2f} s, "
            f"{theirs / ours.hi:.2f} times as long"
        )
        agree = agree and ours.lo <= theirs <= ours.hi + 2 * (period + SLACK)
    return agree


def gate(runs: int, builds: int, folder: Path) -> bool:
    """Return whether the limit fails a doubled election timeout and always passes the normal one."""
    codes: dict[int, list[int]] = {}
    for timeout, times in ((2 * ELECTION_MS, 1), (ELECTION_MS, builds)):
        settings = {"etcd_election_timeout": timeout, "etcd_heartbeat_interval": 50}
        cluster = replace(CLUSTER, inventory="inventory/etcd-sandbox.yml", variables=settings)
        directory = folder / str(timeout)
        with deployed(cluster, "", directory) as words:
            asked = ("crash", "--repeat", str(runs), "--max-failover", LIMIT, *words)
            for _ in range(times):
                codes.setdefault(timeout, []).append(raftfleet(directory, "drill", *asked))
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
    print(f"run directories and logs: {folder}", flush=True)
    if asked.what == "gate":
        return 0 if gate(asked.runs or 20, asked.builds, folder) else 1
    return 0 if beside_loop(asked.what, asked.runs or 50, folder) else 1


if __name__ == "__main__":
    raise SystemExit(main())
