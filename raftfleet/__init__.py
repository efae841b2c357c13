"""Run failover drills on replicated systems over SSH and check the results."""

import logging
import sys

if sys.version_info < (3, 15):  # noqa: UP036 - a checkout can be run without an installer's check
    raise ImportError(
        f"raftfleet needs Python 3.15 or newer, but {sys.executable} is Python "
        f"{sys.version_info[0]}.{sys.version_info[1]}",
        name=__name__,  # with which `python -m` prints no traceback
    )

# The keyword `lazy` would be a syntax error on an older Python.
__lazy_modules__ = [
    "raftfleet.api.host_connection",
    "raftfleet.api.observation",
    "raftfleet.api.one_drill",
]

from raftfleet.api.host_connection import fabric_connection
from raftfleet.api.observation import observe
from raftfleet.api.one_drill import drill

__all__ = ["__version__", "drill", "fabric_connection", "observe"]
__version__ = "1.6.0"

logging.getLogger(__name__).addHandler(logging.NullHandler())
