"""Derives the results of stored journals.

As a program, it reads the paths of journals from standard input, and prints one line of JSON for
each. It also runs against earlier revisions, so it can import only what 1.3.0 already has.
"""

from __future__ import annotations

import gzip
import io
import json
import lzma
import sys
import tempfile
import xml.etree.ElementTree as ET
from pathlib import Path
from typing import Any

from raftfleet.journal import Journal
from raftfleet.journal import events as ev
from raftfleet.journal.reader import parse_journal
from raftfleet.judge.checks import Judgement, judge
from raftfleet.judge.checks.certain import certain_violations
from raftfleet.judge.metrics import run_metrics
from raftfleet.judge.metrics.textfile import write_textfile
from raftfleet.judge.report import Terminal, junit_xml, show_end
from raftfleet.judge.report.summary_json import judgement_json

_EVALUATIONS = 4


def load(file: Path) -> Journal:
    decompress = {".xz": lzma.decompress, ".gz": gzip.decompress}.get(file.suffix, bytes)
    return parse_journal(decompress(file.read_bytes()), file)


def exported(judgement: Judgement, journal: Journal) -> dict[str, Any]:
    """Return the results that programs read: the JSON summary, JUnit's outcomes and the metrics."""
    with tempfile.TemporaryDirectory() as folder:
        text = write_textfile(run_metrics(judgement, journal), Path(folder, "m.prom")).read_text()
    samples = (line.rpartition(" ") for line in text.splitlines() if line[0] != "#")
    return {
        "summary": json.loads(json.dumps(judgement_json(judgement))),
        "junit": {
            f"{case.get('classname')} {case.get('name')}": [child.tag for child in case]
            for case in ET.fromstring(junit_xml(journal)).iter("testcase")
        },
        "metrics": {series: value for series, _, value in samples if "_build_info" not in series},
    }


def violations_while_running(journal: Journal) -> dict[str, list[str]]:
    """Return the checks that each running drill would have seen violated, at four points in it."""
    bounds = [(i, e) for i, e in journal.notable if isinstance(e, ev.DrillStarted | ev.DrillEnded)]
    ends = [*(index for index, _ in bounds[1:]), len(journal.events)]
    lengths = {
        start + 1 + (end - start - 1) * step // _EVALUATIONS
        for (start, event), end in zip(bounds, ends, strict=False)
        if isinstance(event, ev.DrillStarted)
        for step in range(1, _EVALUATIONS + 1)
    }
    return {
        f"after {length} events": sorted({finding.check for finding in findings})
        for length in sorted(lengths)
        if (findings := certain_violations(Journal(journal.events[:length], live=True)))
    }


def results(file: Path) -> dict[str, Any]:
    journal = load(file)
    if not journal.of(ev.DrillStarted):
        return {}
    judgement, screen = judge(journal), io.StringIO()
    show_end(judgement, journal, None, Terminal(screen, colour=False))
    return exported(judgement, journal) | {
        "running": violations_while_running(journal),
        "screen": dict.fromkeys(screen.getvalue().splitlines(), "shown"),
    }


def main() -> None:
    for line in sys.stdin:
        try:
            result = results(Path(line.rstrip("\n")))
        except Exception as error:  # noqa: BLE001 - the other journals are still compared
            result = {"error": repr(error)}
        print(json.dumps(result))  # noqa: T201


if __name__ == "__main__":
    main()
