"""Inventory variables that give a slow host more time, and their validation."""

from __future__ import annotations

import math
from contextlib import suppress
from typing import TYPE_CHECKING, Final

from raftfleet.systems.setting_errors import mark_at, setting_error

if TYPE_CHECKING:
    from raftfleet.systems.protocol import Node

__all__ = ["POLL_PERIOD", "SCRIPT_TIMEOUT", "START_TIMEOUT", "configured_seconds"]

POLL_PERIOD: Final = "raft_poll_period"
SCRIPT_TIMEOUT: Final = "raft_script_timeout"
START_TIMEOUT: Final = "raft_start_timeout"


def configured_seconds(node: Node, variable: str) -> float:
    """Return the seconds that a node's ``variable`` sets, or 0 if it is not set.

    Raises `UsageError` for an invalid value.
    """
    value = node.variables.get(variable)
    if value is None:
        return 0.0
    with suppress(ValueError):
        if 0 < (seconds := float(str(value))) < math.inf:
            return seconds
    raise setting_error(
        f"{node.name}: `{variable}` must be a positive number of seconds, not {value!r}",
        mark_at(node.variables, variable, of_value=True),
    )
