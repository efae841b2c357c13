"""Measure the CPU time, memory, disk space and report load time of a long exploration.

    python -m tests.bench.bench_series [--runs 1000] [--run DIRECTORY]

Every run is a copy of a recorded run, so only raftfleet's own overhead is measured.

Measured on two cores: a thousand runs take 62 MB of memory, and their page opens in 1.7 s.
They take 522 MB on disk.
"""

# ruff: noqa: T201

import argparse
import resource
import shutil
import tempfile
import time
from contextlib import suppress
from pathlib import Path

from raftfleet.commands.explore.exploration import Exploration
from raftfleet.commands.explore.sequences import DEFAULT_KINDS, Limits
from raftfleet.commands.explore.trials import OutOfTime, Plan, Runs, Trials, begin_exploration
from raftfleet.commands.series import Request, begin_series
from raftfleet.errors import ExitCode
from raftfleet.journal import read_journal
from raftfleet.journal.reader import JOURNAL
from raftfleet.journal.run_folder import REPORT
from raftfleet.judge.results.exports import write_index
from raftfleet.judge.verdict import judge
from raftfleet.session import RunResult
from raftfleet.util.clock import SystemClock
from tests.judge.report.page.browser import offline_browser

RECORDED = Path(__file__).parents[1] / "compatibility/run"
WANTED_MB, WANTED_DRAWN = 1000.0, 2.0


def megabytes() -> float:
    """Return the peak memory usage of this process in MB."""
    return resource.getrusage(resource.RUSAGE_SELF).ru_maxrss / 1024


def main() -> int:
    """Run the benchmark. Return 1 if the series is too large or its report loads too slowly."""
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0] if __doc__ else None)
    parser.add_argument("--runs", type=int, default=1000)
    parser.add_argument("--run", type=Path, default=RECORDED)
    asked = parser.parse_args()
    count, recorded = asked.runs, read_journal(asked.run).run
    with tempfile.TemporaryDirectory() as made:
        request = Request(drills="explore", times=0, words={})
        folder = begin_series(Path(made), request, SystemClock())

        def run(_: object) -> RunResult:
            number = len(list(folder.iterdir()))
            path = folder / time.strftime("20261222T%H%M%SZ-explore-0000", time.gmtime(number))
            shutil.copytree(asked.run, path)
            text = (path / JOURNAL).read_text().replace(recorded, path.name)
            (path / JOURNAL).write_text(text)
            journal = read_journal(path)
            write_index(folder)
            return RunResult(
                exit_code=ExitCode.PASSED, judgement=judge(journal), journal=journal, folder=path
            )

        def tried(number: int, *_: object) -> None:
            if number in {count // 10, count // 2, count}:
                took = time.process_time() - began
                print(f"{number} runs: {took:.1f} s, {megabytes():.0f} MB of memory", flush=True)

        limits = Limits(3, 1, DEFAULT_KINDS)
        begin_exploration(folder, Plan(1, limits, beyond_quorum=False, command=""))
        began = time.process_time()
        trials = Trials(folder, Runs(folder, run, 0), tried, lambda: len(trials.tried) == count)
        with suppress(OutOfTime):
            Exploration(trials, print).find_failure()
        size = sum(path.stat().st_size for path in folder.rglob("*") if path.is_file()) / 1e6
        with offline_browser() as browser:
            tab = browser.new_page(viewport={"width": 1440, "height": 900})
            began = time.monotonic()
            tab.goto((folder / REPORT).as_uri())
            tab.evaluate("new Promise((done) => requestAnimationFrame(() => setTimeout(done)))")
            drawn = time.monotonic() - began
    print(
        f"directory {size:.0f} MB (target: {WANTED_MB:g}); report rendered in {drawn:.1f} s ({WANTED_DRAWN:g})"
    )
    return 0 if size <= WANTED_MB and drawn <= WANTED_DRAWN else 1


if __name__ == "__main__":
    raise SystemExit(main())
