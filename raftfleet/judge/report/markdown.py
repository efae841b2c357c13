"""The verdict of a run as Markdown, for pull requests and tickets."""

import re
from collections.abc import Iterable, Iterator, Sequence
from typing import Final

from raftfleet.domain.check_names import check_name
from raftfleet.judge.verdict import Verdict
from raftfleet.util.redaction import one_line
from raftfleet.util.suggestions import runnable, shell_words
lazy from raftfleet.judge.verdict.summary import VerdictSummary

from .table_cells import wide_table_cells
from .verdict_lines import headline, result_rows
lazy from .rows import ResultRow

__all__ = ["escaped", "markdown"]

_SPECIAL: Final = re.compile(r"([\\`*_\[\]<>|#~])")
_MOST: Final = 5
_MARKS: Final = {Verdict.PASS: "", Verdict.FAIL: "**", Verdict.INCONCLUSIVE: "*"}


def markdown(summary: VerdictSummary) -> str:
    """Return a run's verdict as Markdown. Markup and @-mentions in text from hosts are escaped."""
    return "\n".join(_lines(summary)) + "\n"


def escaped(value: str) -> str:
    """Return text as one line of Markdown, in which markup and @-mentions have no effect."""
    return _SPECIAL.sub(r"\\\1", one_line(value)).replace("@", "&#64;")


def _lines(summary: VerdictSummary) -> Iterator[str]:
    yield f"### {escaped(headline(summary))}"
    yield ""
    answers = result_rows(summary)
    urgent = [row for row in answers if row.urgent]
    answers = [row for row in answers if not row.urgent]
    remarks = list(_findings(summary))
    yield from _emphasized(row for row in urgent if not row.is_damage)
    if summary.whole.has_failed:
        yield from (*remarks, "")
        remarks = []
    yield from _emphasized(row for row in urgent if row.is_damage)
    if len(summary.drills) > 1:
        rows = [wide_table_cells(drill) for drill in summary.drills]
        yield from _table([*rows[0]], [[*row.values()] for row in rows])
    marked = [(_MARKS[answer.verdict], answer) for answer in answers]
    yield from _table(
        ["", ""], [[answer.about, answer.text] for answer in answers], [m for m, _ in marked]
    )
    remarks += (f"- {escaped(advice.sentence)}" for advice in summary.recommendations)
    if remarks:
        yield from (*remarks, "")
    if summary.argv and not summary.broken_nodes:
        command = one_line(" ".join(shell_words(["raftfleet", *summary.argv[1:]])))
        fence = "`" * (max(map(len, re.findall("`+", command)), default=0) + 1)
        yield f"To run it again: {fence}{command}{fence}"


def _emphasized(rows: Iterable[ResultRow]) -> Iterator[str]:
    for row in rows:
        yield from (f"**{escaped(row.about)}: {escaped(row.text)}**", "")


def _findings(summary: VerdictSummary) -> Iterator[str]:
    shown = [finding for finding in summary.whole.look_at if not finding.is_repeat][:_MOST]
    for finding in shown:
        text = f"{check_name(finding.check)}: {escaped(finding.message)}"
        hint = (
            f" Next: {escaped(runnable(finding.hint, summary.argv, summary.run))}"
            if finding.hint
            else ""
        )
        yield f"  - effect, {text}" if finding.is_effect else f"- {finding.severity}, {text}{hint}"
    if omitted := len(summary.whole.look_at) - len(shown):
        yield f"- and {omitted} more"


def _table(
    head: Sequence[str], rows: Sequence[Sequence[str]], marks: Sequence[str] = ()
) -> Iterator[str]:
    """Yield the lines of a Markdown table.

    ``marks`` holds, for each row, the emphasis (such as ``**``) to put around its last cell.
    """
    yield f"| {' | '.join(head)} |"
    yield f"|{'---|' * len(head)}"
    for number, row in enumerate(rows):
        *first, last = map(escaped, row)
        mark = marks[number] if marks else ""
        yield f"| {' | '.join([*first, f'{mark}{last}{mark}'])} |"
    yield ""
