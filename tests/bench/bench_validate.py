"""Compare the time and the memory that `raftfleet validate` needs for N etcd clusters and for one.

    python -m tests.bench.bench_validate [--clusters 4] [--level standard]

Every cluster has three sandbox hosts, which share this machine's CPUs with raftfleet. The memory is
the peak of the proportional set size (PSS), summed over raftfleet and its worker processes.
"""

# ruff: noqa: T201
from __future__ import annotations

import argparse
import json
import os
import subprocess
import sys
import tempfile
import time
from contextlib import ExitStack, suppress
from pathlib import Path
from typing import TYPE_CHECKING, Any, NamedTuple

import yaml

from raftfleet import sandbox
from raftfleet.drills.suite import LEVELS

if TYPE_CHECKING:
    from raftfleet.sandbox import Sandbox

RAFTFLEET = (sys.executable, "-m", "raftfleet")
WANTED_SECONDS, WANTED_RATIO, RATIO_UP_TO = 180.0, 1.3, 4


class Measurement(NamedTuple):
    seconds: float
    megabytes: float
    exit_code: int
    retries: int


def inventory_group(name: str, made: Sandbox) -> dict[str, Any]:
    """Return the inventory group of an etcd cluster on the hosts of a sandbox."""
    listed = yaml.safe_load(made.inventory())["all"]
    hosts = listed["children"]["raft"]["hosts"]
    return {
        "vars": {**listed["vars"], "raft_system": "etcd", "raft_cluster": name},
        "hosts": {f"{name}-{host}": variables for host, variables in hosts.items()},
    }


def megabytes(pid: int) -> float:
    """Return the proportional set size of a process and its descendants."""
    total = 0.0
    with suppress(OSError, IndexError):  # the process has exited
        total += (
            int(Path(f"/proc/{pid}/smaps_rollup").read_text().split("Pss:")[1].split()[0]) / 1024
        )
        for task in Path(f"/proc/{pid}/task").glob("*/children"):
            total += sum(megabytes(int(child)) for child in task.read_text().split())
    return total


def validate(folder: Path, level: str, parallel: int) -> Measurement:
    """Validate every cluster of the inventory in a directory."""
    words = ["validate", "-i", "hosts.yml", "--level", level, "--parallel", str(parallel)]
    began, peak = time.perf_counter(), 0.0
    with (folder / "output").open("w") as output:
        process = subprocess.Popen([*RAFTFLEET, *words], cwd=folder, stdout=output, stderr=output)
        while process.poll() is None:
            peak = max(peak, megabytes(process.pid))
            with suppress(subprocess.TimeoutExpired):
                process.wait(0.5)
    seconds = time.perf_counter() - began
    if process.returncode:
        print((folder / "output").read_text())
    result = json.loads((folder / "runs/latest/result.json").read_text())
    drills = [drill for cluster in result["clusters"] for drill in cluster["drills"]]
    return Measurement(
        seconds, peak, process.returncode, sum(len(d["attempts"]) > 1 for d in drills)
    )


def main() -> int:
    """Run the benchmark. Return 1 if a validation does not pass or takes too long."""
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0] if __doc__ else None)
    parser.add_argument("--clusters", type=int, default=4, metavar="N")
    parser.add_argument("--level", choices=LEVELS, default="standard")
    asked = parser.parse_args()
    groups: dict[str, Any] = {}
    measured: dict[int, Measurement] = {}
    with ExitStack() as stack:
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        for count in range(1, asked.clusters + 1):
            name = f"etcd{count}"
            made = stack.enter_context(
                sandbox.running(f"bench-{os.getpid()}-{count}", 3, disk_mb=512)
            )
            groups[name] = inventory_group(name, made)
            (folder / "hosts.yml").write_text(yaml.safe_dump({"all": {"children": groups}}))
            up = [*RAFTFLEET, "up", "-i", "hosts.yml", "--cluster", name]
            subprocess.run(up, cwd=folder, check=True, stdout=subprocess.DEVNULL)
            if count in {1, asked.clusters}:
                measured[count] = run = validate(folder, asked.level, count)
                print(
                    f"{count:>2} x etcd, level {asked.level}: {run.seconds:.0f} s "
                    f"({run.seconds / measured[1].seconds:.2f} times one cluster), "
                    f"{run.megabytes:.0f} MB, {run.retries} retries, exit code {run.exit_code}",
                    flush=True,
                )
    one, many = measured[1], measured[asked.clusters]
    too_slow = asked.level == "standard" and one.seconds > WANTED_SECONDS
    too_slow |= asked.clusters <= RATIO_UP_TO and many.seconds > WANTED_RATIO * one.seconds
    return int(too_slow or bool(one.exit_code or many.exit_code))


if __name__ == "__main__":
    sys.exit(main())
