"""Lets `raftfleet init` find a YAML-described product's nodes by the names of their binaries."""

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
        """Return no paths: configuration files are not read for products defined in YAML."""
        del process
        return ()

    def variables(self, process: RunningProcess) -> Mapping[str, object]:
        """Return no variables: processes are not inspected for products defined in YAML."""
        del process
        return {}
