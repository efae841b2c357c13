"""Parses and validates `status.groups` of a YAML system description."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from . import keys
from .description import GroupsSection

if TYPE_CHECKING:
    from collections.abc import Collection

    from .section import Section

__all__ = ["read_groups"]

_OF_ITEM: Final = tuple(key for key in keys.GROUPS if key != "each")


def read_groups(
    status: Section, names: Collection[str], variables: Collection[str]
) -> GroupsSection | None:
    """Parse `status.groups` of a YAML system description, or return None if it is absent.

    ``names`` lists the Jinja variables that the `each` expressions, which list the Raft groups, are
    allowed to use. ``variables`` is the smaller set for the expressions that are evaluated once per
    Raft group. Those can also use ``item`` and the entries of `status.values`.
    """
    if "groups" not in status:
        return None
    section, values = status.section("groups", keys.GROUPS), tuple(status.names("values"))
    section.need("each", "name", "leader")
    known = (*variables, *values, "item", "node_id", "node_ids")
    expressions = {key: section.expression(key, known) for key in _OF_ITEM}
    return GroupsSection(section.expressions("each", names), values, **expressions)
