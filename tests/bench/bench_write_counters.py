"""Measure the CPU time that reading the write counters costs the nodes.

    python -m tests.bench.bench_write_counters [etcd] [kafka]

etcd has an application that writes five times a second. Kafka has 5,000 partitions with one replica
each. Periods with and without the counting take turns. The result is the median difference in the
CPU time of the product's process, on the node on which it is largest.
"""

# ruff: noqa: T201

import statistics
import sys
import tempfile
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

from confluent_kafka.admin import AdminClient, NewTopic

from raftfleet import sandbox
from raftfleet.features.clients.write_counter import WriteCounter
from raftfleet.session import RunOptions, Session
from tests.e2e.libraries.applications import cluster_with_client_hosts
from tests.e2e.test_proxied_applications import proxied_application
from tests.products.kafka.cluster import client_config, kafka_fleet
from tests.products.waiting import eventually
lazy from tests.e2e.conftest import Fleet

from .bench_watching import used

ROUNDS, SECONDS, MOST_PERCENT = 4, 8, 3.0
TOPICS, PARTITIONS = 50, 100


@contextmanager
def etcd(folder: Path) -> Iterator[Fleet]:
    with (
        cluster_with_client_hosts(folder, "etcd", 1) as (cluster, (host,)),
        proxied_application(cluster, host, "etcd"),
    ):
        yield cluster.fleet


@contextmanager
def kafka(folder: Path) -> Iterator[Fleet]:
    # A broker that creates thousands of partitions on a shared CPU sends its heartbeats late.
    with kafka_fleet(folder, kafka_session_timeout=60_000, kafka_fetch_timeout=20_000) as fleet:
        admin = AdminClient(client_config(fleet) | {"socket.timeout.ms": 120_000})
        for number in range(TOPICS):
            topic = NewTopic(f"orders-{number}", PARTITIONS, 1)
            admin.create_topics([topic])[topic.topic].result()
        yield fleet


def processes(fleet: Fleet) -> list[int]:
    """Return the PIDs of the product's processes on the fleet's hosts."""
    hosts, pids = sandbox.load(fleet.name).hosts, []
    spaces = {Path(f"/proc/{host.init_pid}/ns/pid").readlink() for host in hosts}
    for folder in Path("/proc").glob("[0-9]*"):
        with suppress(OSError):
            is_product = (folder / "comm").read_text().strip() in {"etcd", "java"}
            pids += [int(folder.name)] * (is_product and (folder / "ns/pid").readlink() in spaces)
    return pids


def percent(pids: list[int]) -> list[float]:
    before, began = [*map(used, pids)], time.monotonic()
    time.sleep(SECONDS)  # the measurement period
    seconds = time.monotonic() - began
    return [
        100 * (used(pid) - earlier) / seconds for pid, earlier in zip(pids, before, strict=True)
    ]


def added_percent(fleet: Fleet, counters: int) -> float:
    """Return the cost on the busiest node, once the nodes report ``counters`` counters in total."""
    with Session(RunOptions(name="bench", inventories=(fleet.inventory,), keep=False)) as session:
        cluster, pids, rounds = session.control().cluster, processes(fleet), []

        def count() -> int:
            accesses = map(cluster.access, cluster.names)
            return sum(len(cluster.system.counted_writes(at, timeout=60)) for at in accesses)

        eventually(lambda: count() == counters, 240)
        for _ in range(ROUNDS):
            counter = WriteCounter(cluster, session.recorder)
            counter.start()
            counting = percent(pids)
            assert not counter.unread, counter.unread
            counter.stop()
            rounds.append([on - off for on, off in zip(counting, percent(pids), strict=True)])
            print("  by node:", *(f"{each:.1f}%" for each in rounds[-1]), flush=True)
    return max(map(statistics.median, zip(*rounds, strict=True)))


def main() -> int:
    """Run the benchmark. Return 1 if a target is missed."""
    setups, costs = {"etcd": (etcd, 1), "kafka": (kafka, TOPICS * PARTITIONS)}, []
    for name in sys.argv[1:] or setups:
        setup, counters = setups[name]
        with tempfile.TemporaryDirectory() as folder, setup(Path(folder)) as fleet:
            costs.append(added_percent(fleet, counters))
        print(f"{name}: {costs[-1]:.1f}% of a core (at most {MOST_PERCENT:g})", flush=True)
    return int(max(costs) > MOST_PERCENT)


if __name__ == "__main__":
    sys.exit(main())
