"""What the drills came to, as a table for the screen."""

from __future__ import annotations

from typing import TYPE_CHECKING

from raftfleet.report.text import aligned, one_line, shortened
from raftfleet.report.verdict_lines import table_cells

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from .cluster import Drilled

__all__ = ["lines"]

_MEASURED = ("verdict", "failover", "outage", "lost")
_WIDTH = 100


def lines(results: Sequence[Drilled]) -> Iterator[str]:
    """Yield the table, then why some verdicts are right, then where to look at those that are not."""
    rows = [["drill", *_MEASURED, "right", "decided by"]]
    for one in results:
        words = table_cells(one.answers)
        measured = [words[name] for name in _MEASURED]
        rows.append([one.expected.name, *measured, one.in_words, _decider(one)])
    yield from aligned(rows)
    reasons = {one.expected.name: one.expected for one in results if one.expected.why}
    if reasons:
        yield "\nwhat is right, and why:"
    for name, expected in reasons.items():
        yield f"  {name}: {expected.verdict}. {expected.why}"
    wrong = [one for one in results if not one.is_right]
    if wrong:
        yield "\nnot right:"
    for one in wrong:
        yield f"  {one.expected.name}: {one.folder / 'report.html'}"


def _decider(one: Drilled) -> str:
    """Return the finding that decided; nothing decides a pass."""
    first = next(iter(one.answers.look_at), None)
    if first is None or one.answers.verdict == "pass":
        return "-"
    return shortened(one_line(f"{first.check}: {first.message}"), _WIDTH)
