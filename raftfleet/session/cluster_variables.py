"""Reads inventory variables that apply to a whole cluster rather than to one node."""

from __future__ import annotations

from typing import TYPE_CHECKING

from raftfleet.errors import UsageError
from raftfleet.inventory import mark_of
from raftfleet.unavailable import Unavailable

if TYPE_CHECKING:
    from raftfleet.errors import Mark

    from .fleet import Fleet

__all__ = ["cluster_variable"]


def cluster_variable(fleet: Fleet, name: str) -> tuple[object, Mark | None]:
    """Return the value of a variable and its position in the inventory, or (None, None) if it is unset.

    Raises `UsageError` if the value differs between the nodes, or if its template is invalid.
    """
    values = {
        node: value
        for node, host in fleet.hosts.items()
        if (value := fleet.variables(host).get(name)) is not None
    }
    if not values:
        return None, None
    (first, value), *others = values.items()
    if isinstance(value, Unavailable):
        value.fail()
    for other, other_value in others:
        if other_value != value:
            raise UsageError(
                f"`{name}` differs between the nodes {first} and {other}, but must be the same for the whole cluster",
                hint=f"set it once, in the variables of the inventory group `{fleet.group}`",
            )
    return value, mark_of(fleet.hosts[first].variables.get(name))
