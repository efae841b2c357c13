"""Generate the table of failing drills in docs/products/robustmq.md from the recorded runs.

`python -m tests.real_broker --judge` updates the page.
"""

import re
from collections import defaultdict
from collections.abc import Iterator
from pathlib import Path

from raftfleet.domain.drill_names import listed_name
from raftfleet.judge.verdict import Verdict

from .recorded import recorded_answers, recorded_drills

__all__ = ["PAGE", "page"]

PAGE = Path(__file__).parents[2] / "docs" / "products" / "robustmq.md"
_TABLE = re.compile(r"(?<=<!-- make real-broker RECORD=1 -->\n).*?(?=\n\n)", re.DOTALL)


def page(text: str) -> str:
    """Return the page with its table regenerated."""
    return _TABLE.sub(lambda _: "\n".join(_lines()), text, count=1)


def _lines() -> Iterator[str]:
    """Yield one row for each cause of a failure."""
    causes: dict[str, str] = {}
    drills: dict[str, dict[str, None]] = defaultdict(dict)
    for expected in recorded_drills():
        causes[expected.drill] = cause = causes.get(expected.why.removeprefix("As "), expected.why)
        if recorded_answers(expected).verdict is Verdict.FAIL:
            drills[cause][f"`{listed_name(expected.drill)}`"] = None
    yield "| drills | cause |"
    yield "|---|---|"
    yield from (f"| {', '.join(names)} | {cause} |" for cause, names in drills.items())
