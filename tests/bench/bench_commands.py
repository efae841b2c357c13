"""Compare the wall time and the controller's CPU time of whole commands with those of a release.

    python -m tests.bench.bench_commands [--runs 7] [--keep DIRECTORY] [PART]...

| part     | command                                                        | release |
| audit    | `audit` on etcd                                                | 1.5.0   |
| crash    | `drill crash` on etcd, without the kill, election and recovery | 1.6.0   |
| redis    | `validate --level quick`                                       | 1.6.0   |
| patroni  | `validate --level quick`                                       | 1.6.0   |
| robustmq | `drill full --rounds 1` on three brokers, started by hand      | 1.6.0   |

On etcd, the versions alternate on one cluster, and the figures are medians of `--runs` runs after a
run that fills the caches. In the other parts, each version runs once on a new cluster. `robustmq`
needs RAFTFLEET_TEST_BROKER and RAFTFLEET_TEST_CHECKOUT, and is a default part only if they are set.

A part misses its target unless both versions exit with 0 and run the same drills. The run
directories and the commands' output stay in `--keep`. The machine has to be idle.
"""

# ruff: noqa: T201

import argparse
import json
import shlex
import signal
import statistics
import subprocess
import sys
import tempfile
from collections.abc import Mapping, Sequence
from concurrent.futures import ProcessPoolExecutor
from multiprocessing import get_context
from pathlib import Path
from typing import NamedTuple

from tests.real_broker.cluster import BROKER
lazy from tests.real_broker.checkout import HOME, maintainers_machine

from .bench_drill import empty_etcd, print_header, print_row, recovery_seconds
from .bench_state import running, timed
from .released import REPOSITORY, versions

RELEASE_1_5, RELEASE_1_6 = "ef7c4de0b", "20672c361"
MAX_RATIOS = {"audit": 1.0, "redis": 0.75, "patroni": 0.75, "robustmq": 0.72}
MAX_CRASH_SECONDS = 4.0
# Redis replicates asynchronously, so `isolate-leader` loses writes unless a limit permits that.
VALIDATE = ("validate", "-i", "hosts.yml", "--level", "quick", "--max-data-loss", "2m")
# Release 1.6.0 enables the standard client, which cannot work with upstream's single replicas.
FULL = ("drill", "full", "-i", "hosts.yml", "--rounds", "1", "-e", "raft_standard_client=false")
# Release 1.6.0 asks for no consent, and only warns about these defects.
FULL_NOW = ("--allow", "break-quorum", "-e", "accepted_defects=stale-cache,exit-during-start")
_TIMES = "times.json"
_RAFTFLEET = (
    sys.executable,
    "-P",
    "-c",
    (
        "import atexit, os, raftfleet.cli;"
        f"atexit.register(lambda: print([*os.times()], file=open('{_TIMES}', 'w'), flush=True));"
        "raftfleet.cli.main()"
    ),
)


class Measurement(NamedTuple):
    seconds: float
    cpu_seconds: float
    exit_code: int
    drills: tuple[tuple[str, str], ...] = ()
    """The name and the verdict of each drill."""


def cpu_seconds(directory: Path, *, with_children: bool = True) -> float:
    return sum(json.loads((directory / _TIMES).read_text())[: 4 if with_children else 2])


def drills_in(runs: Path) -> tuple[tuple[str, str], ...]:
    summaries = [json.loads(path.read_text()) for path in sorted(runs.rglob("summary.json"))]
    return tuple((d["drill"], d["verdict"]) for s in summaries for d in s.get("drills", ()))


def run(words: Sequence[str], cwd: Path, environment: Mapping[str, str], kept: Path) -> Measurement:
    """Run a command, whose output, history and run directories go to ``kept``."""
    kept.mkdir(parents=True)
    command = [*_RAFTFLEET, *words, *(() if "audit" in words else ("--runs", str(kept / "runs")))]
    environment = {**environment, "RAFTFLEET_HISTORY": str(kept.parent / "history.sqlite")}
    with (kept / "output.txt").open("w") as output:
        seconds, code = timed(
            lambda: subprocess.call(command, cwd=cwd, env=environment, stdout=output, stderr=output)
        )
    return Measurement(seconds, cpu_seconds(cwd), code, drills_in(kept))


def on_etcd(
    part: str, environments: Mapping[str, Mapping[str, str]], kept: Path, runs: int
) -> list[Measurement]:
    words = ("audit",) if part == "audit" else ("drill", "crash")

    def measure(version: str, number: int) -> Measurement:
        folder = kept / version / str(number)
        result = run((*words, "-i", "hosts.yml"), cwd, environments[version], folder)
        recovery = recovery_seconds(folder / "runs/latest") if result.drills else 0
        return result._replace(seconds=result.seconds - recovery)

    with empty_etcd() as station:
        cwd = station.fleet.folder
        rounds = [[measure(version, n) for version in environments] for n in range(runs + 1)]
    return [
        Measurement(
            statistics.median(result.seconds for result in results),
            statistics.median(result.cpu_seconds for result in results),
            max(result.exit_code for result in results),
            results[-1].drills,
        )
        for results in zip(*rounds[1:], strict=True)
    ]


def validate(product: str, environment: Mapping[str, str], kept: Path) -> Measurement:
    with running(product) as cluster:
        cwd = cluster.fleet.folder
        cluster.fleet.inventory.unlink()  # each version uses the inventory of its own `init`
        init = [*_RAFTFLEET, "init", *map(cluster.hosts.ssh_address, cluster.hosts)]
        subprocess.run(init, cwd=cwd, env=environment, check=True, stdout=subprocess.DEVNULL)
        return run(VALIDATE, cwd, environment, kept)


def full(_: str, environment: Mapping[str, str], kept: Path) -> Measurement:
    """Run on the brokers' host. The child processes are host commands there, so they do not count."""
    kept.mkdir(parents=True)
    tree = environment["PYTHONPATH"]
    raftfleet = shlex.join([f"PYTHONPATH={tree}", *_RAFTFLEET])
    with maintainers_machine(kept) as machine:
        machine.install(Path(tree))
        init = machine.run(f"env {raftfleet} init localhost")
        assert init.code == 0, init.text
        words = shlex.join(FULL + FULL_NOW * (Path(tree) == REPOSITORY))
        seconds, output = timed(lambda: machine.run(f"env {raftfleet} {words}"))
        (kept / "output.txt").write_text(output.text)
        cpu = cpu_seconds(machine.path(HOME), with_children=False)
    return Measurement(seconds, cpu, output.code, drills_in(kept))


def in_new_process(function, *arguments):
    """Call a function in a new process, because a process reads its SSH configuration only once."""
    with ProcessPoolExecutor(1, get_context("spawn")) as pool:
        return pool.submit(function, *arguments).result()


def meets_targets(part: str, kept: Path, runs: int) -> bool:
    release = RELEASE_1_5 if part == "audit" else RELEASE_1_6
    with versions(release) as environments:
        if part in {"audit", "crash"}:
            old, new = in_new_process(on_etcd, part, environments, kept, runs)
        else:
            measure = full if part == "robustmq" else validate
            old, new = (
                in_new_process(measure, part, environment, kept / version / "1")
                for version, environment in environments.items()
            )
    is_crash = part == "crash"
    limit = MAX_CRASH_SECONDS if is_crash else MAX_RATIOS[part] * old.seconds
    print_header(release)
    label = f"{part}: seconds" + " beyond the failover" * is_crash
    print_row(label, old.seconds, new.seconds, f"{limit} s" if is_crash else f"{MAX_RATIOS[part]}x")
    print_row(f"{part}: CPU seconds of the controller", old.cpu_seconds, new.cpu_seconds, "1x")
    for version, result in ((release, old), ("now", new)):
        drills = ", ".join(map(" ".join, result.drills))
        print(f"  {version}: exit code {result.exit_code}; drills: {drills or 'none'}")
    problems = {
        "a command did not pass": old.exit_code or new.exit_code,
        "the drills differ": sorted(old.drills) != sorted(new.drills),
        "wall time": new.seconds > limit,
        "CPU time": new.cpu_seconds > old.cpu_seconds,
    }
    missed = ", ".join(problem for problem, applies in problems.items() if applies)
    print(f"  MISSED: {missed}" if missed else "  met", flush=True)
    return not missed


def main() -> int:
    """Run the benchmark. Return 1 if a target is missed."""
    parts = ["audit", "crash", "redis", "patroni", "robustmq"]
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0] if __doc__ else None)
    parser.add_argument("--runs", type=int, default=7, help="for `audit` and `crash`")
    parser.add_argument("--keep", type=Path, help="by default a new temporary directory")
    parser.add_argument("parts", nargs="*", choices=parts, metavar="PART")
    options = parser.parse_args()
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # so that the sandbox is removed
    kept = (options.keep or Path(tempfile.mkdtemp(prefix="raftfleet-bench-"))).absolute()
    print(f"run directories and output: {kept}", flush=True)
    selected = options.parts or (parts if BROKER else parts[:-1])
    return int(not min(meets_targets(part, kept / part, options.runs) for part in selected))


if __name__ == "__main__":
    sys.exit(main())
