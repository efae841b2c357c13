"""The results that a release derives from the real journals in `baseline/`.

`python -m tests.compatibility.derived` records the results of this version. Do that at a release,
never to make a test pass. The stored results are those of 13ffa2df (1.0.0).
"""

from __future__ import annotations

import json
import lzma
import tempfile
import xml.etree.ElementTree as ET
from pathlib import Path
from typing import Any

from raftfleet.checks import judge
from raftfleet.journal import read_journal
from raftfleet.metrics import run_metrics
from raftfleet.metrics.textfile import write_textfile
from raftfleet.report import junit_xml
from raftfleet.report.summary_json import judgement_json

BASELINE = Path(__file__).parent / "baseline"
NAMES = sorted(path.name.removesuffix(".jsonl.xz") for path in BASELINE.glob("*.jsonl.xz"))


def derive(name: str) -> dict[str, Any]:
    """Return the JSON summary, the JUnit outcomes and the metrics of a stored journal."""
    with tempfile.TemporaryDirectory() as folder:
        file = Path(folder, "journal.jsonl")
        file.write_bytes(lzma.decompress((BASELINE / f"{name}.jsonl.xz").read_bytes()))
        journal = read_journal(file)
        judgement = judge(journal)
        metrics = write_textfile(
            run_metrics(judgement, journal), Path(folder, "m.prom")
        ).read_text()
    samples = (line.rpartition(" ") for line in metrics.splitlines() if line[0] != "#")
    return {
        "summary": json.loads(json.dumps(judgement_json(judgement))),
        "junit": {
            f"{case.get('classname')} {case.get('name')}": [child.tag for child in case]
            for case in ET.fromstring(junit_xml(journal)).iter("testcase")
        },
        "metrics": {series: value for series, _, value in samples if "_build_info" not in series},
    }


def recorded(name: str) -> Any:
    return json.loads(lzma.decompress((BASELINE / f"{name}.json.xz").read_bytes()))


if __name__ == "__main__":
    for journal_name in NAMES:
        text = json.dumps(derive(journal_name), indent=1)
        (BASELINE / f"{journal_name}.json.xz").write_bytes(lzma.compress(text.encode()))
