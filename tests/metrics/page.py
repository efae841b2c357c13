"""Generate the table of all metrics in docs/guides/prometheus.md.

`python -m tests.metrics.page` updates the page.
"""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING

from raftfleet.metrics import TABLE

if TYPE_CHECKING:
    from collections.abc import Iterator

PAGE = Path(__file__).parents[2] / "docs/guides/prometheus.md"
_BEGIN = "<!-- from here on: python -m tests.metrics.page -->\n"


def table() -> str:
    """Every metric, as Markdown."""
    return "\n".join(_lines()) + "\n"


def _lines() -> Iterator[str]:
    yield "\n| about | series |\n|---|---|"
    for heading, metrics in TABLE.items():
        yield f"| {heading} | {' '.join(f'`{metric.series[0]}`' for metric in metrics)} |"


def page(text: str) -> str:
    """The page with its table as it has to be."""
    return text.partition(_BEGIN)[0] + _BEGIN + table()


if __name__ == "__main__":
    PAGE.write_text(page(PAGE.read_text()))
