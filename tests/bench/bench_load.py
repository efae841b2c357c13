"""Measure the rate, CPU time and memory of a `crash` drill under load, beside a compiled client.

    python -m tests.bench.bench_load [etcd] [redis] [--seconds 60] [--keep DIR]
    python -m tests.bench.bench_load --synthetic [--seconds 600]

The drill writes for ``--seconds``, half before it kills the leader and half after the restart. Use
``--seconds 600`` for the ten-minute targets. A Go client first writes to the same cluster at the
same rate. CPU time and memory cover the whole command with its child processes.

``--synthetic`` needs no cluster. It measures the analysis and the report with a generated journal.

Measured on two cores, in one run of ten minutes: the Go client needs 0.234 ms of CPU time per write
on etcd, and 0.030 ms on Redis. The reports open in 0.7 s and 0.5 s. With Python 3.11,
raftfleet needed 0.291 ms and 0.111 ms per write, and under 300 MB of memory.
"""

# ruff: noqa: T201

import argparse
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, suppress
from pathlib import Path
from typing import NamedTuple

import yaml
from msgspec.structs import replace

from raftfleet import sandbox
from raftfleet.journal import events as ev
from raftfleet.journal.codec import encode
from raftfleet.journal.load_events import LoadSampled, LoadStarted, LoadThrottled
from raftfleet.journal.reader import JOURNAL
from raftfleet.journal.run_folder import REPORT
from tests.bench.bench_report import MovingLeader, drawn
from tests.e2e.conftest import REPOSITORY, Fleet, shipped_fleet
from tests.products.redis.cluster import COMMANDS

RATES = {"etcd": 1000, "redis": 5000}
VARIABLES = {"etcd": {}, "redis": {"raft_service": None, "raft_commands": COMMANDS}}
WANTED_SHARE, WANTED_MS, WANTED_MB, WANTED_DRAWN = 0.95, 0.3, 300.0, 2.0
REFERENCE_SECONDS = 20
LEDGER = """
import sys
from raftfleet.systems.described import load
from raftfleet.workload.load import ledger, main
keys = ledger.KeyRing(ledger.Ledger("raftfleet-bench-1_load-", 0, 0.0), 256)
for number in range(int(sys.argv[1])):
    keys.acknowledged(keys.take(), number / 5000)
"""


class Usage(NamedTuple):
    """A command's exit code and output, its CPU seconds, and the sum of its processes' peak memory."""

    code: int
    output: str
    cpu: float
    megabytes: float


def measured(argv: Sequence[str | Path], folder: Path) -> Usage:
    """Run a command, and return its use of CPU and memory, including that of its child processes."""
    peaks: dict[str, int] = {}
    environment = {**os.environ, "NO_COLOR": "1", "COLUMNS": "200", "PYTHONPATH": str(REPOSITORY)}
    with tempfile.TemporaryFile("w+") as output, ExitStack() as stack:
        process = subprocess.Popen(argv, cwd=folder, env=environment, stdout=output, stderr=output)
        stack.callback(process.kill)  # an interrupted drill must not outlive its hosts
        while not (ended := os.wait4(process.pid, os.WNOHANG))[0]:
            for children in Path(f"/proc/{process.pid}/task").glob("*/children"):
                with suppress(OSError, IndexError):
                    for child in children.read_text().split():
                        # Until it has executed its program, a child shares its parent's memory.
                        status = Path(f"/proc/{child}/status").read_text()
                        peaks[child] = int(status.partition("VmHWM:")[2].split()[0])
            time.sleep(0.2)
        process.returncode, usage = os.waitstatus_to_exitcode(ended[1]), ended[2]
        output.seek(0)
        megabytes = (usage.ru_maxrss + sum(peaks.values())) * 1024 / 1e6
        return Usage(process.returncode, output.read(), usage.ru_utime + usage.ru_stime, megabytes)


def reference(product: str, fleet: Fleet, seconds: int) -> tuple[float, float]:
    """Run the Go client, and return its writes per second and its milliseconds of CPU per write."""
    program = fleet.folder / "load_client"
    source = Path(__file__).with_name("load_client.go")
    subprocess.run(["go", "build", "-o", program, source], check=True)
    hosts = [host.address for host in sandbox.load(fleet.name).hosts]
    addresses = [f"{host}:2379" for host in hosts]
    if product == "redis":
        cli = ["redis-cli", "-a", "sandbox-password", "--no-auth-warning"]
        roles = {host: subprocess.check_output([*cli, "-h", host, "role"]) for host in hosts}
        addresses = [f"{host}:6379" for host in hosts if roles[host].startswith(b"master")]
    usage = measured(
        [program, product, str(RATES[product]), str(seconds), *addresses], fleet.folder
    )
    return int(usage.output) / seconds, 1000 * usage.cpu / int(usage.output)


def long_crash(fleet: Fleet, seconds: int) -> Path:
    """Write the bundled `crash` drill with a pause before and after its tasks."""
    (play,) = yaml.safe_load((REPOSITORY / "playbooks/crash.yml").read_text())
    shutil.copytree(REPOSITORY / "playbooks/steps", fleet.folder / "steps")
    pauses = [{"pause": {"seconds": seconds // 2}} for _ in range(2)]
    play["tasks"] = [pauses[0], *play["tasks"], pauses[1]]
    return fleet.write("long-crash.yml", yaml.safe_dump([play], sort_keys=False))


def on_cluster(product: str, seconds: int, folder: Path) -> bool:
    """Measure one product, print the results, and return whether they meet the targets."""
    folder.mkdir(parents=True)
    wanted = RATES[product]
    with shipped_fleet(folder, product, systemd=False, **VARIABLES[product]) as fleet:
        go_rate, go_ms = reference(product, fleet, min(seconds, REFERENCE_SECONDS))
        words = (long_crash(fleet, seconds), "-i", fleet.inventory, "-e", f"write_rate={wanted}")
        usage = measured(fleet.argv("drill", *words), folder)
    print(usage.output[max(0, usage.output.find("verdict:")) :].rstrip())
    (drill,) = fleet.summary()["drills"]
    rate = drill["write_rate"]
    writes = rate["generated"] + drill["evidence"]["acknowledged_writes"]
    before, after, ms = rate["before"] or 0, rate["after"] or 0, 1000 * usage.cpu / writes
    print(f"{product}: {writes} writes in {drill['seconds']:.0f} s, exit code {usage.code}")
    print(
        f"  {before:.0f} writes per second before the failover and {after:.0f} after it; "
        f"Go: {go_rate:.0f}, ratio {min(before, after) / go_rate:.2f}; target: {wanted}"
    )
    print(
        f"  {ms:.3f} ms of CPU per write; "
        f"Go: {go_ms:.3f} ms, ratio {ms / go_ms:.2f}; target: {WANTED_MS:g} ms"
    )
    small = report_size(usage.megabytes, fleet.runs / "latest" / REPORT)
    sustained = min(before, after) >= WANTED_SHARE * wanted
    return small and sustained and ms <= WANTED_MS and not usage.code


def report_size(megabytes: float, page: Path) -> bool:
    """Print the memory and the time to open a report, and return whether both meet the targets."""
    shown = drawn(page.resolve())
    print(f"  {megabytes:.0f} MB of memory; target: {WANTED_MB:g} MB")
    size = page.stat().st_size / 1e6
    print(f"  the report has {size:.2f} MB and opens in {shown:.2f} s; target: {WANTED_DRAWN:g} s")
    return megabytes <= WANTED_MB and shown <= WANTED_DRAWN


class LoadedRun(MovingLeader):
    """A synthetic run with 5,000 writes per second. It has more recorded writes than a real run."""

    def second(self) -> Iterator[ev.Event]:
        """Yield one second of events, including four samples of the load generator."""
        since = self.t
        for event in super().second():
            yield event
            if self.t - since > 0.24:
                latency = dict.fromkeys(range(60, 100), 31) if self.leader in self.up else {}
                yield LoadSampled(since=since, ok=31 * len(latency), latency=latency, slowest=0.006)
                since = self.t


def synthetic(seconds: int, folder: Path) -> bool:
    """Measure the memory and the report of a generated run; return whether they meet the targets."""
    run = LoadedRun(writes=60)

    def events() -> Iterator[ev.Event]:
        yield from run.begin()
        yield ev.DrillStarted(drill="bench", expects=("leader-moves", "progress", "rejoins"))
        yield from (LoadStarted(rate=5000, generated=4940), LoadThrottled(share=1))
        for _ in range(seconds // 2):
            yield from run.second()
        yield from run.failover(seconds // 2)
        yield from (LoadThrottled(share=0), ev.DrillEnded(drill="bench"), ev.RunEnded(exit_code=0))

    with (folder / JOURNAL).open("wb") as file:
        for number, event in enumerate(events(), 1):
            stamped = replace(event, seq=number, t=round(run.t, 6), wall=1.8e9 + run.t)
            file.write(encode(stamped) + b"\n")
    report = measured([sys.executable, "-m", "raftfleet", "report", folder], folder)
    ledger = measured([sys.executable, "-c", LEDGER, str(5000 * seconds)], folder)
    assert (folder / REPORT).exists(), report.output
    print(f"{seconds} s at 5000 writes per second, synthetic")
    print(f"  analysis: {report.megabytes:.0f} MB; load generator: {ledger.megabytes:.0f} MB")
    return report_size(report.megabytes + ledger.megabytes, folder / REPORT)


def main() -> int:
    """Run the benchmark. Return 1 if any measurement misses its target."""
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(128 + signal.SIGTERM))  # hosts are removed
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0] if __doc__ else None)
    parser.add_argument("products", nargs="*", metavar="etcd|redis")
    parser.add_argument("--seconds", type=int, help="default: 60, or 600 with --synthetic")
    parser.add_argument("--synthetic", action="store_true")
    parser.add_argument("--keep", type=Path, help="keep the runs in this directory")
    options = parser.parse_args()
    if unknown := set(options.products) - RATES.keys():
        parser.error(f"unknown product: {', '.join(unknown)}")
    with tempfile.TemporaryDirectory() as temporary:
        folder = (options.keep or Path(temporary)).resolve()
        folder.mkdir(exist_ok=True)
        if options.synthetic:
            return 0 if synthetic(options.seconds or 600, folder) else 1
        products, seconds = options.products or RATES, options.seconds or 60
        results = [on_cluster(product, seconds, folder / product) for product in products]
    return 0 if all(results) else 1


if __name__ == "__main__":
    raise SystemExit(main())
