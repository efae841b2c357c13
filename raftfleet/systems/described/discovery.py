"""Lets `raftfleet init` find the running nodes of a product that is defined in YAML."""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from raftfleet.systems.protocol import RunningProcess

__all__ = ["DescribedDiscovery"]


class DescribedDiscovery:
    """Tells `raftfleet init` which process names to look for, from a YAML system description."""

    def __init__(self, programs: tuple[str, ...]) -> None:
        self.programs = programs

    def config_files(self, process: RunningProcess) -> Sequence[str]:
        """Return no paths, because `raftfleet init` does not parse this product's config files."""
        del process
        return ()

    def variables(self, process: RunningProcess) -> Mapping[str, object]:
        """Return no variables, because only Python adapters can derive them from a process."""
        del process
        return {}
