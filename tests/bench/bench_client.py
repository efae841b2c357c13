"""Measure the accuracy and the cost of the standard client.

    python -m tests.bench.bench_client [PRODUCT...]   compare its outage with an independent client's
    python -m tests.bench.bench_client cost           time `crash` on etcd with and without it

One cluster of each product serves all faults. Both clients start on the leader, unless the library
chooses a server at random. Both bounds of the reported outage have to be within 1 s or 10 % of the
independent client's longest time between two acknowledged writes. On Kafka and RabbitMQ, the reported
outage is that of the drill's producers. RobustMQ needs RAFTFLEET_TEST_BROKER.

Measured on two cores: the standard client adds 3% to `crash`, in the median of nine runs.
With Python 3.11, the outages agreed in 28 of 30 runs. The exceptions were Kafka's crash, because
librdkafka looks for a new leader only once a second, and RabbitMQ's partition, because pika waits for
a queue on every node.
"""

# ruff: noqa: T201

import logging
import math
import os
import statistics
import subprocess
import sys
import tempfile
import time
from contextlib import chdir, contextmanager
from itertools import pairwise
from pathlib import Path

from tests.products.background import repeating
from tests.products.waiting import eventually
from tests.real_broker.attached import attached_brokers
from tests.real_broker.cluster import BROKER

from .bench_state import running, timed
from .independent_clients import CLIENTS
from .released import RAFTFLEET

DRILLS = ("crash", "isolate-leader", "switchover")
OTHER_DRILLS = {
    **dict.fromkeys(
        ("kafka", "rabbitmq", "robustmq", "zookeeper"), ("crash", "isolate-leader", "a-remove")
    ),
    "galera": ("crash", "isolate-follower", "a-remove"),
}
"""These products have no switchover, so a graceful stop stands for it."""
ROUNDS, MAX_RATIO = 9, 1.1


def add_login(cluster):
    """Give both clients the SQL login that raftfleet's direct writes do not need."""
    if cluster.SYSTEM == "patroni":
        cluster.sql(cluster.leader(), "CREATE TABLE bench AS SELECT 0 AS n")
        login = {"user": "postgres"}
    elif cluster.SYSTEM == "galera":
        cluster.sql("n1", "CREATE TABLE shop.bench (id INT AUTO_INCREMENT PRIMARY KEY)")
        cluster.sql("n1", "GRANT ALL ON shop.* TO bench IDENTIFIED BY 'madeup'")
        login = {"user": "bench", "database": "shop"}
    else:
        return
    cluster.hosts.credentials(raft_standard_client={"options": login | {"password": "madeup"}})


def compare(cluster, drill) -> bool:
    leader, acknowledged = cluster.leader(), []
    first = cluster.hosts.addresses[leader or "n1"]
    addresses = sorted(cluster.hosts.addresses.values(), key=first.__ne__)
    target = () if drill == "switchover" else ("-e", f"victim={'leader' if leader else first}")

    def step(_):
        try:
            write()
        except Exception:  # noqa: BLE001 - each library has its own exceptions
            return False
        acknowledged.append(time.monotonic())
        return True

    with CLIENTS[cluster.SYSTEM](cluster, addresses) as write, repeating(step, 0.1):
        command = [*RAFTFLEET, "drill", drill, "-i", "hosts.yml", *target, *cluster.DRILL_OPTIONS]
        subprocess.run(command, stdout=sys.stderr, check=False)
        ended = time.monotonic()
        eventually(lambda: acknowledged[-1] > ended, 60)
    independent = max(after - before for before, after in pairwise(acknowledged))
    (result,) = cluster.fleet.summary()["drills"]
    (client,) = result["endpoints"] or result["messaging"]
    outage = client["outage" if result["endpoints"] else "producer_stall"]
    lo, hi = outage[0], outage[1] or math.inf
    is_close = max(independent - lo, hi - independent) <= max(1, independent / 10)
    print(
        f"| {cluster.SYSTEM} | `{drill}` | {lo:.1f}-{hi:.1f} s | {independent:.1f} s "
        f"| {'met' if is_close else 'missed'} | {result['verdict']} | load {os.getloadavg()[0]:.0f} |",
        flush=True,
    )
    return is_close


@contextmanager
def real_broker():
    with (
        tempfile.TemporaryDirectory() as folder,
        attached_brokers(Path(folder)) as cluster,
        chdir(folder),
    ):
        yield cluster


def accuracy(product) -> bool:
    with real_broker() if product == "robustmq" else running(product) as cluster:
        add_login(cluster)
        return min(compare(cluster, drill) for drill in OTHER_DRILLS.get(product, DRILLS))


def cost() -> bool:
    def drill(enabled):
        words = ("drill", "crash", "-i", "hosts.yml", "-e", f"raft_standard_client={enabled}")
        return timed(lambda: subprocess.check_output([*RAFTFLEET, *words]))[0]

    with running("etcd"):
        rounds = [(drill("false"), drill("true")) for _ in range(ROUNDS)]
    old, new = map(statistics.median, zip(*rounds, strict=True))
    print(
        f"crash on etcd: {old:.2f} s without the client, {new:.2f} s with it, ratio {new / old:.2f}"
    )
    return new / old <= MAX_RATIO


if __name__ == "__main__":
    logging.disable()
    names = sys.argv[1:] or [name for name in CLIENTS if BROKER or name != "robustmq"]
    sys.exit(not min(cost() if name == "cost" else accuracy(name) for name in names))
