"""Compare the cost of commands with that of a release, by default 1.4.0, on clusters under systemd.

    python -m tests.bench.bench_drill [--runs 5] [--release COMMIT] [cost] [requests] [round-trips] [distance] [loss]

`cost` measures `drill crash` and `status` on etcd, next to the hosts. `requests` counts the requests
that both send one after another, which does not depend on the machine's load. `round-trips` counts the
round trips of `crash` on each of the `--products`: the seconds that a delay of 150 ms adds outside the
failover, divided by that delay. `distance` measures the seconds that this delay adds to `crash`,
`init` and `audit` on etcd. `loss` also drops 1% of the packets, and counts the conclusive drills of
the working tree on etcd and Redis.

The two versions take turns on one cluster, and the figures are medians. A host's CPU time includes
sshd, systemd and raftfleet's scripts, but not etcd. Its process count includes threads. The total
count is that of the whole machine, so nothing else may run.

Measured on two cores: `crash` on etcd starts 832 processes and threads. Its observation period
takes 2.15 s. The writes before the fault take 0.2 s, and 1.4 s if the cluster has data or the drill
changes the workload or the checks. Once it is connected, it sends about 64 requests and waits in
sequence, which `test_drills_pass` counts without a clock. docs/measurements.md has the other
figures.
"""

# ruff: noqa: T201

import argparse
import os
import resource
import signal
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

from raftfleet import sandbox
from raftfleet.journal import events as ev
from raftfleet.journal import read_journal
from tests.e2e.by_hand.hosts import empty_hosts
from tests.e2e.links import delayed_links
from tests.e2e.observe.test_etcd import MEMBERS, list_hosts, start_etcd
from tests.e2e.observe.workstation import Workstation

from .bench_state import running
from .released import RAFTFLEET, versions

RELEASE, ROUND_TRIP = "325adc32", 0.15
MOST_ROUND_TRIPS = 110
RATIOS = {
    "drill: seconds": 0.85,
    "drill: CPU seconds of the controller": 1,
    "drill: processes and threads in total": 1,
    "drill: requests in sequence": 1,
    "status: requests in sequence": 1,
}
"""The targets that are relative to the release."""
TARGETS = {
    "drill: seconds more than the cluster needs": 5,
    "status: seconds": 0.8,
    "drill: seconds that the distance adds": MOST_ROUND_TRIPS * ROUND_TRIP,
    "init: seconds that the distance adds": 5,
    "audit: seconds that the distance adds": 5,
}
_COUNTING = (
    "import pathlib, raftfleet.cli, tests.e2e.round_trips as trips;"
    "trips.counting_to(pathlib.Path('requests.txt'))(); raftfleet.cli.main()"
)
_TICKS = os.sysconf("SC_CLK_TCK")


class DrillError(Exception):
    """A drill did not pass, so its duration is not comparable."""


def started_on_machine() -> int:
    return int(Path("/proc/stat").read_text().partition("\nprocesses ")[2].split()[0])


def host_usage(init: int) -> tuple[float, int]:
    """Return the CPU seconds that a host has used without etcd, and its last process ID."""
    space, ticks = Path(f"/proc/{init}/ns/pid").readlink(), 0
    for folder in Path("/proc").glob("[0-9]*"):
        with suppress(OSError):
            name, _, fields = (folder / "stat").read_text().rpartition(")")
            if (folder / "ns/pid").readlink() == space and not name.endswith("(etcd"):
                # This includes an etcd that has exited, so it is wrong for the target's host.
                ticks += sum(map(int, fields.split()[11:15]))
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


def recovery_seconds(folder: Path) -> float:
    """Return the seconds from the kill until all nodes have converged, in a run of `crash`."""
    journal = read_journal(folder)
    return journal.of(ev.TaskResult)[-1].t - journal.of(ev.NodeSignalled)[0].at.lo


def measure(station: Workstation, environment: dict[str, str]) -> dict[str, float]:
    inits = [host.init_pid for host in station.sandbox.hosts]
    before, started = [*map(host_usage, inits)], started_on_machine()
    seconds, cpu = run(station, environment, "drill", "crash")
    started, after = started_on_machine() - started, [*map(host_usage, inits)]
    hosts = [(b[0] - a[0], b[1] - a[1]) for a, b in zip(before, after, strict=True)]
    recovery = recovery_seconds(station.fleet.runs / "latest")
    status_seconds, status_cpu = run(station, environment, "status")
    return {
        "drill: seconds": seconds,
        "drill: seconds from the kill to convergence": recovery,
        "drill: seconds more than the cluster needs": seconds - recovery,
        "drill: CPU seconds of the controller": cpu,
        "drill: CPU seconds on the idlest host": min(cpu for cpu, _ in hosts),
        "drill: processes on the busiest host": max(count for _, count in hosts),
        "drill: processes on the idlest host": min(count for _, count in hosts),
        "drill: processes and threads in total": started,
        "status: seconds": status_seconds,
        "status: CPU seconds of the controller": status_cpu,
    }


def requests(station: Workstation, environment: dict[str, str]) -> dict[str, float]:
    """Count with each version's own `round_trips.py`, which knows that version's thread pools."""
    folder, counts = station.fleet.folder, {}
    for words in (("drill", "crash"), ("status",)):
        command = [sys.executable, "-P", "-c", _COUNTING, *words, "-i", "hosts.yml"]
        subprocess.run(command, cwd=folder, env=environment, check=True, stdout=subprocess.DEVNULL)
        sequence = (folder / "requests.txt").read_text().splitlines()
        counts[f"{words[0]}: requests in sequence"] = len(sequence)
    return counts


def distance(station: Workstation, environment: dict[str, str]) -> dict[str, float]:
    commands = (("drill", "crash"), ("init", "--output", "-"), ("audit",))
    near = [run(station, environment, *words)[0] for words in commands]
    with delayed_links(station.sandbox, ROUND_TRIP):
        return {
            f"{words[0]}: seconds that the distance adds": run(station, environment, *words)[0]
            - seconds
            for words, seconds in zip(commands, near, strict=True)
        }


def seconds_without_failover(cluster, environment: dict[str, str]) -> float:
    """Run `crash`, which has to pass. The failover is left out, because its duration is random."""
    command = [*RAFTFLEET, "drill", "crash", "-i", "hosts.yml", "--quiet", *cluster.DRILL_OPTIONS]
    began = time.perf_counter()
    result = subprocess.run(command, env=environment, capture_output=True, text=True, check=False)
    seconds = time.perf_counter() - began
    if result.returncode:
        raise DrillError(result.stdout + result.stderr)
    failovers = cluster.fleet.summary()["failovers"]
    return seconds - max(statistics.mean(each["seconds_after_exit"]) for each in failovers)


def round_trips(product: str, runs: int, release: str) -> bool:
    def timed() -> list[float]:
        rounds = [
            [seconds_without_failover(cluster, each) for each in environments.values()]
            for _ in range(runs)
        ]
        return [*map(statistics.median, zip(*rounds, strict=True))]

    with versions(release) as environments, running(product) as cluster:
        try:
            near = timed()
            with delayed_links(sandbox.load(cluster.hosts.fleet.name), ROUND_TRIP):
                far = timed()
        except DrillError as error:
            print(f"{product}: a drill did not pass\n{error}")
            return False
    print_header(release)
    print_row(f"{product}: seconds without delay or failover", *near, "")
    old, new = ((b - a) / ROUND_TRIP for a, b in zip(near, far, strict=True))
    print_row(f"{product}: round trips", old, new, MOST_ROUND_TRIPS)
    return new <= old


def print_header(release: str) -> None:
    print(f"{'':44} {release:>9} {'now':>8} {'ratio':>6} {'target':>7}")


def print_row(figure: str, old: float, new: float, target: object) -> None:
    print(f"{figure:44} {old:9.2f} {new:8.2f} {new / old:6.2f} {target:>7}", flush=True)


def stays_conclusive(product: str, runs: int) -> bool:
    with (
        running(product) as cluster,
        delayed_links(sandbox.load(cluster.hosts.fleet.name), ROUND_TRIP, loss=1),
    ):
        command = [*RAFTFLEET, "drill", "crash", "-i", "hosts.yml", "--quiet"]
        codes = [subprocess.run(command, check=False).returncode for _ in range(runs)]
    print(f"{product} with 1% loss: {codes.count(0)} of {runs} drills passed, exit codes {codes}")
    return not any(codes)


def main() -> int:
    """Run the benchmark. Return 1 if a drill does not pass, or a figure with a target got worse."""
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0] if __doc__ else None)
    parser.add_argument("--runs", type=int, default=5)
    parser.add_argument("--release", default=RELEASE, help="the commit to compare with")
    parser.add_argument("--products", default="etcd,patroni,redis", help="for `round-trips`")
    parser.add_argument("parts", nargs="*", default=["cost", "round-trips", "distance", "loss"])
    options = parser.parse_args()
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # so that the sandbox is removed
    parts = {
        "cost": lambda: compare(measure, options.runs, options.release),
        "requests": lambda: compare(requests, options.runs, options.release),
        "round-trips": lambda: min(
            round_trips(name, options.runs, options.release) for name in options.products.split(",")
        ),
        "distance": lambda: compare(distance, options.runs, options.release),
        "loss": lambda: min(stays_conclusive(name, options.runs) for name in ("etcd", "redis")),
    }
    return int(not min(parts[name]() for name in options.parts))


@contextmanager
def empty_etcd() -> Iterator[Workstation]:
    """Start three members without TLS or data, and write an inventory that only names their unit."""
    with tempfile.TemporaryDirectory() as folder, empty_hosts(Path(folder), "bench") as hosts:
        station = Workstation(hosts.fleet)
        start_etcd(station)
        list_hosts(station, *MEMBERS)
        yield station


def compare(measure, runs: int, release: str) -> bool:
    with versions(release) as environments, empty_etcd() as station:
        rounds = [
            {name: measure(station, environment) for name, environment in environments.items()}
            for _ in range(runs)
        ]
    print_header(release)
    is_worse = False
    for figure in rounds[0]["now"]:
        old, new = (statistics.median(r[name][figure] for r in rounds) for name in environments)
        target = f"{RATIOS[figure]}x" if figure in RATIOS else TARGETS.get(figure, "")
        print_row(figure, old, new, target)
        is_worse |= bool(target) and new > old
    return not is_worse


if __name__ == "__main__":
    sys.exit(main())
