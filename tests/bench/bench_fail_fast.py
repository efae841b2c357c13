"""Measure how soon `drill build-check --fail-fast` reports each simulated regression of RobustMQ.

    python -m tests.bench.bench_fail_fast [--record] [DEFECT...]

The delay runs from the evidence to the exit of the command. The time to restore the cluster is the
part of it in which raftfleet starts nodes and waits for them. Every node also has the real broker's
known defects. `--record` stores the journals that tests/judge/checks/test_build_check.py replays.

Measured on two cores, in one run each: a regression is printed 0.8-2.0 s after its evidence, and
the command exits after 2.0-10.6 s.
"""

# ruff: noqa: T201

import argparse
import lzma
import os
import sys
import tempfile
import time
from pathlib import Path

from raftfleet.journal import events as ev
from raftfleet.journal import read_journal
from raftfleet.judge.verdict import judge
from tests.e2e.conftest import Fleet, sandbox_fleet
from tests.judge.checks.regressions import CAUSES, RECORDED, first_lines

WANTED_SECONDS = 15


def measure(fleet: Fleet, defect: str, *, record: bool) -> bool:
    """Check a build with this defect, and return whether its cause was named in time."""
    defects = f"robustmq_simulator_defects={defect},snapshot-imports-nothing,cache-gap"
    options = ("-i", fleet.inventory, "-e", defects)
    started = fleet.run("up", *options)
    assert started.code == 0, started.text
    output = fleet.run("drill", "build-check", "--fail-fast", "--quiet", *options, timeout=900)
    ended = time.time()
    print(output.text)
    if record:
        content = (fleet.runs / "latest/journal.jsonl").read_bytes()
        (RECORDED / f"{defect}.jsonl.xz").write_bytes(lzma.compress(content))
    if CAUSES[defect] not in first_lines(output.text):
        print(f"{defect}: the verdict does not begin with the cause")
        return False
    journal = read_journal(fleet.runs / "latest")
    evidence, seen = (
        judge(journal).drills[-1].findings[0].t,
        journal.of(ev.ViolationSeen)[0],
    )
    assert evidence is not None
    ends = {wait.wait: wait.t for wait in journal.of(ev.WaitEnded)}
    starts = [wait for wait in journal.of(ev.WaitBegan) if wait.starting]
    restoring = sum(max(0, ends[wait.wait] - max(wait.t, seen.t)) for wait in starts)
    delay = ended - seen.wall + seen.t - evidence
    print(
        f"{defect}: printed after {seen.t - evidence:.1f} s, verdict after {delay:.1f} s, "
        f"of which {restoring:.1f} s to restore the cluster",
        flush=True,
    )
    return delay - restoring <= WANTED_SECONDS


def main() -> int:
    """Run the benchmark. Return 1 if a cause is not named, or is named too late."""
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0] if __doc__ else None)
    parser.add_argument("defects", nargs="*", default=[*CAUSES])
    parser.add_argument("--record", action="store_true")
    arguments, results = parser.parse_args(), []
    for defect in arguments.defects:
        with (
            tempfile.TemporaryDirectory() as folder,
            sandbox_fleet(Path(folder), f"bench-{os.getpid()}") as fleet,
        ):
            results.append(measure(fleet, defect, record=arguments.record))
    print(f"target: at most {WANTED_SECONDS} s, plus the time to restore the cluster")
    return int(not all(results))


if __name__ == "__main__":
    sys.exit(main())
