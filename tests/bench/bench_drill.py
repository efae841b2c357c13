"""Compare the cost of `drill crash` and `status` with that of release 1.0.0, on etcd under systemd.

    python -m tests.bench.bench_drill [--runs 5]

The two versions take turns on one cluster, and the figures are medians. A host's CPU time includes
sshd, systemd and raftfleet's scripts, but not etcd. Its process count includes threads. The total
count is that of the whole machine, so nothing else may run.
"""

# ruff: noqa: T201
from __future__ import annotations

import argparse
import os
import resource
import statistics
import subprocess
import sys
import tempfile
import time
from contextlib import suppress
from pathlib import Path

from raftfleet.journal import events as ev
from raftfleet.journal import read_journal
from tests.e2e.by_hand.hosts import empty_hosts
from tests.e2e.observe.test_etcd import MEMBERS, list_hosts, start_etcd
from tests.e2e.observe.workstation import Workstation

from .released import RAFTFLEET, RELEASE, versions

TARGETS = {
    "drill: seconds more than the cluster needs": 5,
    "drill: CPU seconds of the controller": 2,
    "drill: processes and threads in total": 300,
    "status: seconds": 0.8,
}
_TICKS = os.sysconf("SC_CLK_TCK")


def started_on_machine() -> int:
    return int(Path("/proc/stat").read_text().partition("\nprocesses ")[2].split()[0])


def host_usage(init: int) -> tuple[float, int]:
    """Return the CPU seconds that a host has used without etcd, and its last process ID."""
    space, ticks = Path(f"/proc/{init}/ns/pid").readlink(), 0
    for folder in Path("/proc").glob("[0-9]*"):
        with suppress(OSError):
            name, _, fields = (folder / "stat").read_text().rpartition(")")
            if (folder / "ns/pid").readlink() == space and not name.endswith("(etcd"):
                # The children of init include every etcd that has exited.
                ticks += sum(map(int, fields.split()[11 : 13 if folder.name == str(init) else 15]))
    last = ["nsenter", "-t", str(init), "-p", "cat", "/proc/sys/kernel/ns_last_pid"]
    return ticks / _TICKS, int(subprocess.check_output(last))


def run(station: Workstation, environment: dict[str, str], *words: str) -> tuple[float, float]:
    """Run a command, and return its duration and its CPU time."""
    began, before = time.perf_counter(), resource.getrusage(resource.RUSAGE_CHILDREN)
    command = [*RAFTFLEET, *words, "-i", "hosts.yml"]
    subprocess.run(
        command, cwd=station.fleet.folder, env=environment, check=True, stdout=subprocess.DEVNULL
    )
    seconds, after = time.perf_counter() - began, resource.getrusage(resource.RUSAGE_CHILDREN)
    return seconds, after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime


def measure(station: Workstation, environment: dict[str, str]) -> dict[str, float]:
    inits = [host.init_pid for host in station.sandbox.hosts]
    before, started = [*map(host_usage, inits)], started_on_machine()
    seconds, cpu = run(station, environment, "drill", "crash")
    started, after = started_on_machine() - started, [*map(host_usage, inits)]
    hosts = [(b[0] - a[0], b[1] - a[1]) for a, b in zip(before, after, strict=True)]
    journal = read_journal(station.fleet.runs / "latest")
    killed, converged = journal.of(ev.NodeSignalled)[0].at.lo, journal.of(ev.TaskResult)[-1].t
    return {
        "drill: seconds": seconds,
        "drill: seconds from the kill to convergence": converged - killed,
        "drill: seconds more than the cluster needs": seconds - (converged - killed),
        "drill: CPU seconds of the controller": cpu,
        "drill: CPU seconds on the busiest host": max(cpu for cpu, _ in hosts),
        "drill: CPU seconds on the idlest host": min(cpu for cpu, _ in hosts),
        "drill: processes on the busiest host": max(count for _, count in hosts),
        "drill: processes on the idlest host": min(count for _, count in hosts),
        "drill: processes and threads in total": started,
        "status: seconds": run(station, environment, "status")[0],
    }


def main() -> int:
    """Run the benchmark. Return 1 if a figure with a target is worse than that of the release."""
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0] if __doc__ else None)
    parser.add_argument("--runs", type=int, default=5)
    runs = parser.parse_args().runs
    with (
        tempfile.TemporaryDirectory() as folder,
        versions() as environments,
        empty_hosts(Path(folder), "bench") as hosts,
    ):
        station = Workstation(hosts.fleet)
        start_etcd(station)
        list_hosts(station, *MEMBERS)
        rounds = [
            {name: measure(station, environment) for name, environment in environments.items()}
            for _ in range(runs)
        ]
    print(f"{'':44} {RELEASE:>9} {'now':>8} {'ratio':>6} {'target':>7}")
    is_worse = False
    for figure in rounds[0]["now"]:
        old, new = (statistics.median(r[name][figure] for r in rounds) for name in environments)
        print(f"{figure:44} {old:9.2f} {new:8.2f} {new / old:6.2f} {TARGETS.get(figure, ''):>7}")
        is_worse |= figure in TARGETS and new > old
    return int(is_worse)


if __name__ == "__main__":
    sys.exit(main())
