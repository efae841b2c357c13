"""Collects the settings that recommendations refer to from all nodes of a cluster."""

from __future__ import annotations

from typing import TYPE_CHECKING

from msgspec.structs import replace

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from raftfleet.journal.tuning import Setting
    from raftfleet.systems.protocol import Node, System

__all__ = ["tunable_settings"]


def tunable_settings(
    system: System, nodes: Sequence[Node], versions: Mapping[str, str]
) -> tuple[Setting, ...]:
    """Return each distinct value of the settings that recommendations refer to, with its nodes.

    ``versions`` holds the product version of each node that reported one.
    """
    names: dict[Setting, list[str]] = {}
    for node in nodes:
        for setting in system.tunable_settings(node, versions.get(node.name, "")):
            names.setdefault(setting, []).append(node.name)
    return tuple(replace(setting, nodes=tuple(having)) for setting, having in names.items())
