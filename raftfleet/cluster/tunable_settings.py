"""Collects the nodes' product settings, such as timeouts, on which tuning advice is based."""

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
    """Return the product settings, such as timeouts, on which raftfleet's tuning advice is based.

    A setting appears once per distinct value, and lists the nodes that have that value.
    ``versions`` maps each node to its product version, if known.
    """
    names: dict[Setting, list[str]] = {}
    for node in nodes:
        for setting in system.tunable_settings(node, versions.get(node.name, "")):
            names.setdefault(setting, []).append(node.name)
    return tuple(replace(setting, nodes=tuple(having)) for setting, having in names.items())
