"""The fault that stops a proxy, or the keepalived that holds a virtual address."""

from typing import ClassVar, Final

from raftfleet.cluster.hosts.host_faults import FaultPlan
from raftfleet.domain.client_path import LOSE_PROXY
lazy from raftfleet.cluster import TaskControl
lazy from raftfleet.cluster.related.client_path import PathHop

from .host_fault import HostFault, functions_of

__all__ = ["LoseProxy"]

_NOTE: Final = "the clients of a stopped proxy fail until they reach its standby"
_MOVES: Final = ". The drill also stops the proxy on each host to which the virtual address moves, and does not move the address back"


class LoseProxy(HostFault):
    """A fault that stops the systemd unit of a hop, and keeps it down. No node is affected."""

    kind: ClassVar[str] = LOSE_PROXY

    def __init__(self, hop: PathHop) -> None:
        super().__init__(())
        self._hop = hop

    def missing(self, control: TaskControl) -> str:
        """Return why the hop cannot be stopped and started again, or "" if it can."""
        if not self._hop.unit:
            return f"{self._hop.title} is not a systemd unit, so its host could not start it again"
        return super().missing(control)

    def plan(self, control: TaskControl) -> FaultPlan:
        """Return the shell script that stops the unit, and its inputs."""
        del control
        hop = self._hop
        return FaultPlan(
            self.kind,
            self.kind,
            (hop.host,),
            functions_of("lose_proxy"),
            {hop.host: {"proxy": hop.unit}},
            does={hop.host: f"stop {hop.product} ({hop.unit}), and keep it down"},
            summary=f"stop {hop.title} until the application works without it",
            note=_NOTE + _MOVES * bool(hop.addresses),
        )
