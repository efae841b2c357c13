"""Reads the `messaging` section of a YAML system description, which declares messaging clients."""

from __future__ import annotations

from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any

from raftfleet.inventory.marked import mark_of, plain
from raftfleet.playbook.templating import Scope
from raftfleet.systems.drivers import MESSAGING_DRIVERS
from raftfleet.systems.messaging import Listener

from . import keys
from .description import MessagingSection
from .section import check_templates_in
from .settings import port_number, settings_of

if TYPE_CHECKING:
    from collections.abc import Collection, Sequence

    from raftfleet.systems.protocol import Node

    from .description import Description
    from .section import Section

__all__ = ["listeners_of", "read_messaging"]


def read_messaging(top: Section, names: Collection[str]) -> dict[str, MessagingSection]:
    """Parse a description's `messaging` section. Its templates can use the variables in ``names``."""
    clients, parsed = top.names("messaging"), {}
    for name in clients:
        section = clients.section(name, keys.MESSAGING)
        section.need("port")
        if "client" not in section and name not in MESSAGING_DRIVERS:
            hint = f"use one of {', '.join(MESSAGING_DRIVERS)}, or add `client: FILE.py:Class`"
            raise clients.error(name, "is not the name of a built-in messaging client", hint)
        options = section.names("options").given
        check_templates_in(options, (*names, "nodes"))
        parsed[name] = MessagingSection(
            port=section.template("port", names),
            options=options,
            default=section.switch("default"),
            client=section.text("client"),
        )
    return parsed


def listeners_of(description: Description) -> dict[str, Listener[Node]]:
    """Return the messaging clients that a YAML system description declares, by name."""

    def port(name: str, node: Node) -> int:
        template = description.messaging[name].port
        value = Scope((settings_of(description, node),)).template(template)
        return port_number(value, f"{node.name}: messaging.{name}.port", mark_of(template))

    def options(name: str, node: Node, nodes: Sequence[Node]) -> Any:
        scope = Scope(({"nodes": len(nodes)}, settings_of(description, node)))
        return plain(scope.template(description.messaging[name].options))

    return {
        name: Listener(
            port=partial(port, name),
            options=partial(options, name),
            default=section.default,
            client=str(section.client),
            directory=Path(mark.file).parent if (mark := mark_of(section.client)) else Path(),
        )
        for name, section in description.messaging.items()
    }
