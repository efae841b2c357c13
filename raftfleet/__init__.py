"""Run failover drills on replicated systems over SSH and check the results."""

from __future__ import annotations

import logging
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from raftfleet.one_drill import drill

__all__ = ["__version__", "drill"]
__version__ = "0.1.0"

logging.getLogger(__name__).addHandler(logging.NullHandler())


def __getattr__(name: str) -> Any:
    """Import `drill` lazily: the import is slow, and the command line does not need it."""
    if name == "drill":
        from raftfleet.one_drill import drill  # noqa: PLC0415 - see above

        return drill
    raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
