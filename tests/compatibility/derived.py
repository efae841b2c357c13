"""The results that a release derives from the real journals in `baseline/`.

`python -m tests.compatibility.derived` records the results of this version. Do that at a release,
never to make a test pass. The stored results are those of 13ffa2df (1.0.0).
"""

import json
import lzma
from pathlib import Path
from typing import Any

from msgspec.structs import replace

from raftfleet.journal.events import DrillStarted, Event
from raftfleet.judge.verdict import judge
from raftfleet.testing.journal import with_changes
from tests.stored_runs.results import exported, load

BASELINE = Path(__file__).parent / "baseline"
NAMES = sorted(path.name.removesuffix(".jsonl.xz") for path in BASELINE.glob("*.jsonl.xz"))
WITH_UNBOUNDED_LOSS = {"kafka-messaging"}
"""Journals that need the upgrade step of setting `max_data_loss`. Up to 1.6, any loss passed."""


def _with_loss_limit(event: Event) -> Event:
    is_start = isinstance(event, DrillStarted)
    return replace(event, budget={**event.budget, "data_loss": 600}) if is_start else event


def derive(name: str) -> dict[str, Any]:
    """Return the JSON summary, the JUnit outcomes and the metrics of a stored journal."""
    journal = load(BASELINE / f"{name}.jsonl.xz")
    if name in WITH_UNBOUNDED_LOSS:
        journal = with_changes(journal, _with_loss_limit)
    return exported(judge(journal), journal)


def recorded(name: str) -> Any:
    return json.loads(lzma.decompress((BASELINE / f"{name}.json.xz").read_bytes()))


if __name__ == "__main__":
    for journal_name in NAMES:
        text = json.dumps(derive(journal_name), indent=1)
        (BASELINE / f"{journal_name}.json.xz").write_bytes(lzma.compress(text.encode()))
