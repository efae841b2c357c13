"""Measure the cost of recording and comparing cluster states.

    python -m tests.bench.bench_state [crash | PRODUCT]...

`crash` compares that drill on etcd with release 1.1.1, which reads no state. The versions take turns
on one cluster. For a product, the state of a procedure is read from its contract's cluster before and
after `fill`. The time includes writing the state to a journal and comparing it. The figures are medians.

Measured on two cores: the state adds 4% to `crash`, in the median of nine runs.
With Python 3.11, one state of a filled cluster took at most 2.1 s.
"""

# ruff: noqa: T201

import statistics
import subprocess
import sys
import tempfile
import time
from contextlib import chdir, closing, contextmanager
from pathlib import Path

from raftfleet.audit import Target, collect
from raftfleet.commands.audit import for_audit, read_rules, selected_clusters
from raftfleet.domain.state.data_changes import Circumstances, compare_data
from raftfleet.features.state.domain.definition_changes import compare_definitions
from raftfleet.journal.codec import encode
from raftfleet.journal.history_events import StateRecorded
from raftfleet.session import RunOptions, Session
from tests.e2e.by_hand.hosts import empty_hosts
from tests.products.cluster import cluster_class

from .released import RAFTFLEET, versions

RELEASE, DRILLS, READINGS = "b3364e02", 9, 5
MAX_RATIO, MAX_SECONDS, MAX_BYTES = 1.1, 3.0, 1_000_000


@contextmanager
def running(product, release="", *host_options, hardening=None):
    kind = cluster_class(product)
    cluster = kind(release or next(iter(kind.RELEASES)))
    cluster.install()
    with (
        tempfile.TemporaryDirectory() as folder,
        empty_hosts(
            Path(folder), product, *kind.HOST_OPTIONS, *host_options, hardening=hardening
        ) as cluster.hosts,
        closing(cluster),
        chdir(folder),
    ):
        cluster.start()
        cluster.write_user_data()
        cluster.init()
        yield cluster


def timed(action):
    began = time.perf_counter()
    result = action()
    return time.perf_counter() - began, result


def crash() -> bool:
    command = [*RAFTFLEET, "drill", "crash", "-i", "hosts.yml"]

    def drill(environment):
        return timed(lambda: subprocess.check_output(command, env=environment))[0]

    with versions(RELEASE) as environments, running("etcd"):
        rounds = [[*map(drill, environments.values())] for _ in range(DRILLS)]
    old, new = map(statistics.median, zip(*rounds, strict=True))
    print(f"crash on etcd: {old:.2f} s with {RELEASE}, {new:.2f} s now, ratio {new / old:.2f}")
    return new / old <= MAX_RATIO


def measure(cluster):
    """Return the seconds for one state, and its event."""
    given = {
        "inventories": (cluster.fleet.inventory,),
    }
    names = selected_clusters(RunOptions(name="bench", **given))
    name = cluster.SYSTEM if cluster.SYSTEM in names else names[0]
    with Session(for_audit(RunOptions(name="bench", cluster=name, **given))) as session:
        assert session.fleet.system.name == cluster.SYSTEM
        rules = read_rules(session)[0].only(lambda _: False, reads_data=True)
        target = Target(
            name=session.related.selected_name,
            cluster=session.control().cluster,
            topology=session.related.topology(),
            own_keys=(),
            in_procedure=True,
        )

        def read():
            facts = collect(target, rules)
            assert not facts.errors, facts.errors
            data = facts.data
            assert not data.unlisted, data.unlisted
            compare_data(data, data)
            compare_definitions(data.definitions, data.definitions, Circumstances())
            return session.recorder.record(StateRecorded(state={}, data=data))

        times, events = zip(*(timed(read) for _ in range(READINGS)), strict=True)
    return statistics.median(times), events[-1]


def large_state(product) -> bool:
    with running(product) as cluster:
        small, _ = measure(cluster)
        content = cluster.fill()
        seconds, event = measure(cluster)
    size, data = len(encode(event)), event.data
    print(
        f"{product} with {content}: {seconds:.2f} s ({seconds / small:.1f} times a small cluster),",
        f"{size / 1000:.0f} kB, {len(data.objects)} objects",
        *(f"; totals for each {kind}" for kind in data.totalled),
        flush=True,
    )
    return bool(data.objects) and seconds < MAX_SECONDS and size < MAX_BYTES


def main() -> int:
    """Run the benchmark. Return 1 if a target is missed."""
    names = sys.argv[1:] or ["crash", "etcd", "redis", "kafka", "patroni", "galera"]
    if len(names) > 1:  # a process reads its SSH configuration only once
        return max(subprocess.call([sys.executable, "-m", __spec__.name, name]) for name in names)
    return int(not (crash() if names == ["crash"] else large_state(*names)))


if __name__ == "__main__":
    sys.exit(main())
