"""The parts of a cluster's `Control` that exist only in a real run."""

from __future__ import annotations

from typing import TYPE_CHECKING, Protocol

if TYPE_CHECKING:
    from .cluster import Cluster
    from .waits import Waits

__all__ = ["LiveControl"]


class LiveControl(Protocol):
    """Direct access to the hosts and to the observed cluster state. A dry run has neither."""

    cluster: Cluster
    waits: Waits
