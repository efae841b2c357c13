"""Each product's errors that prevent a node's recovery, and its way to repair a node."""

from __future__ import annotations

import re
from functools import cache

import msgspec

from raftfleet.products import product_file, products_with

__all__ = ["NodeRecovery", "node_recovery"]

_FILE = "recovery.yml"


class NodeRecovery(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """The content of a product's `recovery.yml`.

    Attributes:
        fatal: Regular expressions for the errors that a running node repeats until an operator
            intervenes. No recovery that can succeed by itself is allowed to log them.
        defects: For the regular expression of a repeated log line, the known defect that it shows.
        rebuild: How to replace a node's damaged data with a copy from the other nodes, or "".
    """

    fatal: tuple[str, ...] = ()
    defects: dict[str, str] = {}
    rebuild: str = ""

    def defect(self, message: str) -> str:
        """Return the known defect that a log message shows, or ""."""
        matching = (text for pattern, text in self.defects.items() if re.search(pattern, message))
        return next(matching, "")

    def is_fatal(self, message: str) -> bool:
        """Return whether a log message is one of the `fatal` errors."""
        return any(re.search(pattern, message) for pattern in self.fatal)


@cache
def node_recovery(system: str) -> NodeRecovery:
    """Return what is known about a built-in product. For any other system it is empty."""
    if system not in products_with(_FILE):
        return NodeRecovery()
    return msgspec.yaml.decode(product_file(system, _FILE).read_bytes(), type=NodeRecovery)
