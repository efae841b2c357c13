"""Measure what it costs to follow the application's clients, against drills with `raft_clients: false`.

    python -m tests.bench.bench_clients [--rounds 3] [none] [many] [sampler]

`none` runs `crash` on etcd without other clients, and compares the durations. `many` runs it on Redis,
whose master has 10,000 connections from 200 addresses. A host's CPU time includes all its processes,
so the difference also has the cost of raftfleet's queries to Redis. The two settings take turns on one
cluster, and the figures are medians. `sampler` runs only the hosts' process beside as many connections.

Measured on two cores: with `none`, the drill takes 8.2 s against 8.1 s (medians of nine drills).
With `many`, the journal has 674 kB against 564 kB, and the verdict has 16 lines.
With `sampler`, the hosts' process takes 2.0 % of a core.
"""

# ruff: noqa: T201

import argparse
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from ipaddress import ip_address
from pathlib import Path
from typing import NamedTuple

from raftfleet import sandbox
from tests.e2e.conftest import REPOSITORY
from tests.e2e.libraries.applications import cluster_with_client_hosts, process_on
from tests.products.waiting import eventually
lazy from tests.products.cluster import ProductCluster

from .bench_watching import on_host

CONNECTIONS, ADDRESSES = 10_000, 200
MOST_PERCENT, MOST_LINES, MOST_KILOBYTES, MOST_RATIO = 3.0, 24, 200, 1.05
ROLES = ("old leader", "new leader", "follower")


class Drill(NamedTuple):
    """The figures of one drill. ``percent`` is the share of a core on the host of each of `ROLES`."""

    seconds: float
    percent: tuple[float, ...]
    kilobytes: float
    lines: int
    clients: int


def crash(cluster: ProductCluster, *, follows: bool) -> Drill:
    made, old = sandbox.load(cluster.fleet.name), cluster.leader()
    spaces = {h: Path(f"/proc/{made.host(h).init_pid}/ns/pid").readlink() for h in cluster.hosts}
    before, began = {host: on_host(space) for host, space in spaces.items()}, time.monotonic()
    output = cluster.drill("crash", "-e", f"raft_clients={str(follows).lower()}")
    seconds = time.monotonic() - began
    used = {host: on_host(space) - before[host] for host, space in spaces.items()}
    assert output.code == 0, output.text
    by_role = dict.fromkeys([old, cluster.leader(), *cluster.hosts])
    drill = Drill(
        seconds,
        tuple(100 * used[host] / seconds for host in by_role),
        (cluster.fleet.runs / "latest/journal.jsonl").stat().st_size / 1000,
        len(output.text[output.text.index("verdict:") :].splitlines()),
        len(cluster.fleet.summary()["drills"][0]["clients"]),
    )
    print(f"raft_clients={follows}: {drill}", flush=True)
    return drill


def medians(drills: list[tuple[Drill, Drill]], figure: Callable[[Drill], float]) -> list[float]:
    return [statistics.median(map(figure, column)) for column in zip(*drills, strict=True)]


def without_clients(folder: Path, rounds: int) -> bool:
    with cluster_with_client_hosts(folder, "etcd", 0) as (cluster, _):
        drills = [
            (crash(cluster, follows=False), crash(cluster, follows=True)) for _ in range(rounds)
        ]
    off, on = medians(drills, lambda drill: drill.seconds)
    print(
        f"no clients: {on:.1f} s against {off:.1f} s, ratio {on / off:.2f} (at most {MOST_RATIO})"
    )
    return on / off <= MOST_RATIO


def with_many_clients(folder: Path, rounds: int) -> bool:
    with cluster_with_client_hosts(folder, "redis", 1) as (cluster, (host,)):
        limits = f"maxclients {CONNECTIONS + 100} maxmemory 1gb"
        cluster.everywhere(f"config set {limits}", "config rewrite")
        first = ip_address(host.address) + 1
        commands = "".join(f"address add {first + n}/24 dev eth0\n" for n in range(ADDRESSES))
        cluster.hosts.on(host.name, f"echo '{commands}' | ip -batch -")
        log, script = folder / "connections.log", Path(__file__).with_name("many_connections.py")
        arguments = map(str, (CONNECTIONS, first, ADDRESSES, *cluster.hosts.addresses.values()))

        def loaded_crash(*, follows: bool) -> Drill:
            eventually(lambda: log.read_text().endswith("connected\n"))
            return crash(cluster, follows=follows)

        with process_on(host, [sys.executable, "-P", script, *arguments], log, cluster.fleet):
            drills = [
                (loaded_crash(follows=False), loaded_crash(follows=True)) for _ in range(rounds)
            ]
    assert all(on.clients == ADDRESSES for _, on in drills)
    added = []
    for number, role in enumerate(ROLES):
        off, on = medians(drills, lambda drill, number=number: drill.percent[number])
        added.append(on - off)
        print(f"{role}: {on:.1f}% of a core against {off:.1f}% (at most {MOST_PERCENT:g} more)")
    off, on = medians(drills, lambda drill: drill.kilobytes)
    print(f"journal: {on:.0f} kB against {off:.0f} kB (at most {MOST_KILOBYTES} more)")
    lines = max(drill.lines for _, drill in drills)
    print(f"verdict: {lines} lines (at most {MOST_LINES})")
    return max(added) <= MOST_PERCENT and on - off <= MOST_KILOBYTES and lines <= MOST_LINES


def sampler_alone(_: Path, rounds: int) -> bool:
    script = Path(__file__).with_name("socket_sampler.py")
    sampler = REPOSITORY / "raftfleet/cluster/on_host/client_sockets.py"
    arguments = map(str, (sampler, CONNECTIONS, ADDRESSES, 20 * rounds))
    output = subprocess.check_output(["unshare", "--net", sys.executable, "-P", script, *arguments])
    percent, period = map(float, output.split())
    print(f"sampler: {percent:.1f}% of a core (at most {MOST_PERCENT:g}), every {period:.1f} s")
    return percent <= MOST_PERCENT


def main() -> int:
    """Run the benchmark. Return 1 if a target is missed."""
    parts = {"none": without_clients, "many": with_many_clients, "sampler": sampler_alone}
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("parts", nargs="*", metavar="none|many|sampler")
    parser.add_argument("--rounds", type=int, default=3)
    options, met = parser.parse_args(), []
    for name in options.parts or parts:
        with tempfile.TemporaryDirectory() as folder:
            met.append(parts[name](Path(folder), options.rounds))
    return int(not all(met))


if __name__ == "__main__":
    sys.exit(main())
