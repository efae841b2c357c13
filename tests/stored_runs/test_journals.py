"""Real runs of every product keep their verdicts and violations. RobustMQ's runs are of its simulator.

A file is named PRODUCT-DRILL-VERDICT, where DRILL can also describe the circumstances. Only the path
of the checkout was replaced in the journals, with /src/raftfleet.
"""

from __future__ import annotations

from pathlib import Path

import pytest

from raftfleet.journal import events as ev
from raftfleet.judge.checks import Severity, judge
from tests.products import GENERAL, PRODUCTS
from tests.stored_runs.results import load

JOURNALS = {
    file.name.removesuffix(".jsonl.xz"): file
    for file in sorted(Path(__file__).with_name("journals").glob("*.jsonl.xz"))
}


@pytest.mark.parametrize("name", JOURNALS)
def test_a_run_is_judged_as_when_it_was_recorded(name: str) -> None:
    journal = load(JOURNALS[name])
    judgement = judge(journal)
    (drill,) = judgement.drills
    assert judgement.verdict == name.rpartition("-")[2]
    recorded = {f.check for f in journal.of(ev.FindingMade) if f.severity == Severity.VIOLATION}
    assert {finding.check for finding in drill.of(Severity.VIOLATION)} == recorded


@pytest.mark.parametrize("product", sorted({*PRODUCTS} - {GENERAL}))
def test_every_product_has_five_runs_with_a_pass_and_a_failure(product: str) -> None:
    verdicts = [name.rpartition("-")[2] for name in JOURNALS if name.startswith(f"{product}-")]
    assert len(verdicts) >= 5
    assert {"pass", "fail"} <= {*verdicts}
