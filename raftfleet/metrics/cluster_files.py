"""File names for a cluster's metrics files."""

from __future__ import annotations

import hashlib
import re
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Callable
    from pathlib import Path

__all__ = ["file_name", "file_of_cluster"]


def file_name(cluster: str) -> str:
    """Convert a cluster's name to a valid file name. Different names can map to the same result."""
    return re.sub(r"[^A-Za-z0-9_.-]+", "-", cluster).strip(".-") or "cluster"


def file_of_cluster(plain: Path, cluster: str, owner: Callable[[Path], str | None]) -> Path:
    """Return the path of a cluster's metrics file, which must not collide with another cluster's.

    The result is the default path ``plain``, or that path with a hash suffix if another cluster
    already uses it. ``owner`` is a function that returns the name of the cluster in a file, or None
    if the file is missing or unreadable.
    """
    mark = hashlib.sha256(cluster.encode()).hexdigest()[:8]
    beside = plain.with_name(f"{plain.stem}-{mark}{plain.suffix}")
    return plain if not beside.exists() and owner(plain) in {None, cluster} else beside
