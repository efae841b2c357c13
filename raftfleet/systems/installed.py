"""Loads third-party adapters from the `raftfleet.systems` entry point group.

The entry point's name is the value to use for `raft_system`, and its value is the adapter class. A
package is imported only when its system is requested, so a broken package affects no other system.
"""

from __future__ import annotations

import inspect
from typing import TYPE_CHECKING, Final, cast

from raftfleet.entry_points import offers

from .protocol import System

if TYPE_CHECKING:
    from collections.abc import Collection

    from raftfleet.entry_points import Offer

__all__ = ["GROUP", "installed_names", "installed_system"]

GROUP: Final = "raftfleet.systems"
"""The entry point group of adapters."""

_NEEDED: Final = ("ports", "status")


def installed_names() -> set[str]:
    """Return the names of the systems for which installed packages provide adapters."""
    return {offer.name for offer in offers(GROUP)}


def installed_system(name: str, shipped: Collection[str]) -> System | None:
    """Return the adapter that an installed package provides for a system, or None.

    ``shipped`` lists the names of the built-in adapters. Raises `UsageError`, with the package's
    name, if the adapter cannot be imported, is not a valid `System`, or has the name of another
    adapter.
    """
    found = [offer for offer in offers(GROUP) if offer.name == name]
    if not found:
        return None
    offer, *others = found
    if name in shipped:
        raise offer.error("raftfleet has an adapter of this name itself", _hint(offer))
    if others:
        raise offer.error(f"{others[0].package} has an adapter of this name too", _hint(offer))
    return _made(offer)


def _hint(offer: Offer) -> str:
    return f"give the entry point another name, or uninstall {offer.package}"


def _made(offer: Offer) -> System:
    kind = offer.load()
    if not (inspect.isclass(kind) and System in kind.__mro__):
        raise offer.error(
            f"{offer.entry.value} is no adapter",
            "an adapter is a class that derives from raftfleet.systems.System",
        )
    for method in _NEEDED:
        if getattr(kind, method) is getattr(System, method):
            raise offer.error(f"{kind.__name__} has no method {method}", "every adapter needs it")
    try:
        adapter = cast("System", kind())
    except Exception as error:  # noqa: BLE001 - what somebody's class raises is theirs to see
        problem = f"{kind.__name__}() raises {type(error).__name__}: {error}"
        raise offer.error(problem, "an adapter is made without arguments") from None
    if getattr(adapter, "name", None) != offer.name:
        raise offer.error(
            f"{kind.__name__}.name is {getattr(adapter, 'name', None)!r}",
            f"it must be {offer.name!r}, as the entry point",
        )
    if not getattr(adapter, "groups", ()):
        raise offer.error(f"{kind.__name__}.groups is missing", 'for example groups = ("raft",)')
    return adapter
