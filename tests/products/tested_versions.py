"""Writes the rows of the manual's table of tested versions."""

from __future__ import annotations

from typing import TYPE_CHECKING

from tests.products import DIRECTORY, GENERAL

if TYPE_CHECKING:
    from tests.products.progress import Progress

PAGE = DIRECTORY.parents[1] / "docs/reference/tested-versions.md"
_RULE = "|---|---|---|\n"


def _cell(releases: list[Progress]) -> str:
    names = [" with ".join(map(" ".join, release.versions.items())) for release in releases]
    return "; ".join(names) or "none"


def update(product: str, releases: list[Progress]) -> None:
    """Replace a product's row, if all its releases meet the contract. The first is its default."""
    if not all(release.meets_contract for release in releases):
        return
    head, _, table = PAGE.read_text().partition(_RULE)
    link = (
        "[supervisors](../guides/supervisors.md)"
        if product == GENERAL
        else f"[{product}](../products/{product}.md)"
    )
    complete = [release for release in releases[:1] if release.is_complete]
    rows = [row for row in table.splitlines(keepends=True) if link not in row]
    rows.append(f"| {link} | {_cell(releases)} | {_cell(complete)} |\n")
    PAGE.write_text(head + _RULE + "".join(sorted(rows)))
