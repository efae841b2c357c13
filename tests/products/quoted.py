"""Finds the commands and settings in the text of a fix, so that a test runs what a user would."""

from __future__ import annotations

import re


def quoted(advice: str, start: str, **placeholders: str) -> str:
    """Return the first code span that begins with ``start``, with its placeholders replaced."""
    spans = [span for span in re.findall("`(.*?)`", advice) if span.startswith(start)]
    assert spans, f"the advice does not quote `{start}`: {advice}"
    return " ".join(placeholders.get(word) or word for word in spans[0].split())
