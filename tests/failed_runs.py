"""A pytest plugin that keeps the run directories of a failed live test in .failed-tests/.

pytest itself deletes a temporary directory three sessions later.
"""

from __future__ import annotations

import re
import shutil
import time
from contextlib import suppress

import pytest

_STARTED = pytest.StashKey[float]()


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item: pytest.Item, call: pytest.CallInfo):
    report = yield
    started = item.stash.setdefault(_STARTED, call.start - 1)  # file times are coarse
    if report.failed and item.get_closest_marker("hosts"):
        name = re.sub(r"\W+", "-", item.nodeid.removeprefix("tests/"))[:200]
        stamp = time.strftime("%Y%m%dT%H%M%SZ", time.gmtime(started))
        target = item.config.rootpath / ".failed-tests" / f"{stamp}-{name}"
        target.mkdir(parents=True, exist_ok=True)
        (target / f"{report.when}.log").write_text(f"{report.longreprtext}\n{report.capstdout}")
        temporary = item.config._tmp_path_factory.getbasetemp()
        for run in {
            run.resolve() for depth in ("*", "*/*") for run in temporary.glob(f"{depth}/runs/2*")
        }:
            with suppress(OSError):  # a command that is still running can remove files
                if run.stat().st_mtime >= started:
                    shutil.copytree(run, target / run.name, symlinks=True, dirs_exist_ok=True)
        report.sections.append(("run directories", str(target)))
    return report
