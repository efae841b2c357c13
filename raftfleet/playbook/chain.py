"""A read-only view that combines several mappings without copying them."""

from __future__ import annotations

from collections import ChainMap
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from collections.abc import Mapping

__all__ = ["chain"]


def chain[Value](*tables: Mapping[str, Value]) -> Mapping[str, Value]:
    """Return a combined view of the mappings. The first mapping that has a key wins.

    Lazily computed values are not evaluated until they are read.
    """
    # ChainMap's annotation requires mutable mappings, but the result is read-only.
    changeable: Any = tables
    return ChainMap(*changeable)
