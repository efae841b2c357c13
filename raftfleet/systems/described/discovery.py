"""Lets `raftfleet init` find a YAML-described product's nodes by the names of their binaries."""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from raftfleet.systems.protocol import RunningProcess

__all__ = ["DescribedDiscovery"]


class DescribedDiscovery:
    """Provides the binary names by which `raftfleet init` finds a YAML-described product's nodes.

    It reads no settings from their processes.
    """

    def __init__(self, programs: tuple[str, ...]) -> None:
        self.programs = programs

    def config_files(self, process: RunningProcess) -> Sequence[str]:
        """Return no paths, because a YAML system description cannot parse configuration files."""
        del process
        return ()

    def variables(self, process: RunningProcess) -> Mapping[str, object]:
        """Return no variables, because a YAML system description derives none from a node's process."""
        del process
        return {}
