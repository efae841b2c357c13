"""The table of docs/published-defects.md: a row for each file of this folder."""

from __future__ import annotations

import re
from importlib import import_module
from pathlib import Path
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Mapping

    from .defect import Defect

PAGE = Path(__file__).parents[2] / "docs" / "published-defects.md"
_TABLE = re.compile(r"(?<=<!-- make published -->\n)(\|.*\n)*")
_HEAD = "| defect | what happens | drill | affected | fixed |\n|---|---|---|---|---|"


def defects() -> dict[str, Defect]:
    """Return all defects, by the names of their files."""
    names = sorted(path.stem for path in Path(__file__).parent.glob("*_[0-9]*.py"))
    return {name: import_module(f"{__package__}.{name}").DEFECT for name in names}


def rows(text: str) -> dict[str, str]:
    """Return the rows of the page's table, by the first cell."""
    found = _TABLE.search(text)
    lines = found[0].splitlines()[2:] if found else []
    return {line.split(" | ")[0].removeprefix("| "): line for line in lines}


def row(defect: Defect, outcomes: Mapping[str, str]) -> str:
    """Return the row of a defect that was tried; ``outcomes`` are those of its releases."""
    affected, fixed = (
        f"{version}: {outcomes[version]}" if version else "-"
        for version in (defect.affected, defect.fixed)
    )
    cells = (first_cell(defect), defect.happens, f"`{defect.drill}`", affected, fixed)
    return f"| {' | '.join(cells)} |"


def first_cell(defect: Defect) -> str:
    """Return what tells the row of a defect from others."""
    return f"[{defect.issue}]({defect.link})"


def page(text: str, tried: Mapping[str, str]) -> str:
    """Return the page with the rows of those that were tried; others stay as they are."""
    known = {**rows(text), **tried}
    wanted = [first_cell(defect) for defect in defects().values()]
    lines = [_HEAD, *(known[one] for one in wanted if one in known)]
    return _TABLE.sub(lambda _: "\n".join([*lines, ""]), text, count=1)
