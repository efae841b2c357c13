"""The public API for writing custom task modules. See docs/reference/python.md.

These names are stable. Any incompatible change to them is announced as a breaking change.
"""

from __future__ import annotations

from raftfleet.errors import TaskError, UnreachableError
from raftfleet.playbook.module import Argument, ModuleContext, Placement, Result, Status

from .base import TaskModule
from .on_host import OnHost, word

__all__ = [
    "Argument",
    "ModuleContext",
    "OnHost",
    "Placement",
    "Result",
    "Status",
    "TaskError",
    "TaskModule",
    "UnreachableError",
    "word",
]
