"""Decode OpenSSH text files, tolerating a BOM, Windows line endings and non-ASCII comments."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING

from raftfleet.encodings import marked_encoding
from raftfleet.errors import UsageError

if TYPE_CHECKING:
    from pathlib import Path

__all__ = ["decode", "lines_of"]


def decode(path: Path, data: bytes) -> str:
    """Decode a file's contents. Raise `UsageError` for UTF-16, which ssh cannot read either.

    Non-ASCII characters can occur only in comments, so their 8-bit encoding does not matter.
    """
    if marked_encoding(data) not in {None, "utf-8-sig"} or b"\0" in data[:200]:
        raise UsageError(
            f"{path}: the file is UTF-16 or binary, which ssh cannot read",
            hint="save the file as UTF-8",
        )
    return data.decode("utf-8-sig", "replace")


def lines_of(path: Path, data: bytes) -> list[str]:
    """Return the lines of a file without line endings or surrounding whitespace."""
    return [line.strip(" \t") for line in re.split(r"\r\n|\r|\n", decode(path, data))]
