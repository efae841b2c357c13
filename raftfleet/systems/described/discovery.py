"""Finds the nodes of a described system by the names of their executables."""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from raftfleet.systems.protocol import RunningProcess

__all__ = ["DescribedDiscovery"]


class DescribedDiscovery:
    """The `discovery` part of a described system. It identifies processes but reads no settings."""

    def __init__(self, programs: tuple[str, ...]) -> None:
        self.programs = programs

    def config_files(self, process: RunningProcess) -> Sequence[str]:
        """Return no files, because descriptions do not parse configuration files."""
        del process
        return ()

    def variables(self, process: RunningProcess) -> Mapping[str, object]:
        """Return no variables, because the description provides defaults."""
        del process
        return {}
