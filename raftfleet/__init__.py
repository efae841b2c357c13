"""Run failover drills on replicated systems over SSH and check the results."""

from __future__ import annotations

import logging
from importlib import import_module
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from raftfleet.api.host_connection import fabric_connection
    from raftfleet.api.observation import observe
    from raftfleet.api.one_drill import drill

__all__ = ["__version__", "drill", "fabric_connection", "observe"]
__version__ = "1.6.0"
_API_MODULES = {
    "drill": "one_drill",
    "observe": "observation",
    "fabric_connection": "host_connection",
}

logging.getLogger(__name__).addHandler(logging.NullHandler())


def __getattr__(name: str) -> Any:
    """Import the public functions lazily, because that is slow and commands do not need them."""
    if name in _API_MODULES:
        return getattr(import_module(f"raftfleet.api.{_API_MODULES[name]}"), name)
    raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
