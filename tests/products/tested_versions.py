"""Writes the rows of the manual's table of tested versions."""

from __future__ import annotations

from tests.products import DIRECTORY, GENERAL

PAGE = DIRECTORY.parents[1] / "docs/reference/tested-versions.md"
_RULE = "|---|---|---|\n"


def update(product: str, releases: list[dict[str, str]]) -> None:
    """Replace the row of a product that has passed. The first of ``releases`` is its default."""
    head, _, table = PAGE.read_text().partition(_RULE)
    link = (
        "[supervisors](../guides/supervisors.md)"
        if product == GENERAL
        else f"[{product}](../products/{product}.md)"
    )
    default, *others = [" with ".join(map(" ".join, versions.items())) for versions in releases]
    rows = [row for row in table.splitlines(keepends=True) if link not in row]
    rows.append(f"| {link} | {default} | {'; '.join(others) or 'none'} |\n")
    PAGE.write_text(head + _RULE + "".join(sorted(rows)))
