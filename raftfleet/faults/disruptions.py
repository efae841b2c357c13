"""Describes what each fault does to a cluster, so that the user's consent can be checked."""

from collections.abc import Iterator, Sequence
from typing import Final

from raftfleet.cluster.consent import Disruption
from raftfleet.domain.risks import DAMAGE_DATA, RESET_HOSTS, WIPE_DATA
lazy from raftfleet.cluster import TaskControl

from .cpu_load import CpuLoad
from .disk import Disk
from .fill_disk import FillDisk
from .lose_proxy import LoseProxy
from .lose_store import LoseStore
from .pause import Pause
from .power_off import PowerOff
from .reboot import Reboot, ResetHost
from .remove_member import RemoveMember
from .stop import Stop

__all__ = ["disruption_of", "watchdog_resets"]

_WHOLE_HOST: Final = (CpuLoad, FillDisk, LoseProxy, LoseStore, PowerOff, Reboot, ResetHost)
"""The faults that act on a resource of the host, and not only on a node's processes and ports."""
_RISKS: Final = {
    FillDisk: (DAMAGE_DATA, "fill the disk of {}, which can damage its data"),
    LoseProxy: ("", "stop a proxy"),
    PowerOff: (DAMAGE_DATA, "discard the unsynced data of {}"),
    Reboot: (RESET_HOSTS, "reboot the host of {}"),
    ResetHost: (RESET_HOSTS, "reset the host of {}"),
    RemoveMember: (WIPE_DATA, "remove {} from the cluster, which discards its local data"),
}


def disruption_of(fault: object, nodes: Sequence[str]) -> Disruption:
    """Return what a fault does to its target ``nodes``, apart from its effect on the quorum."""
    risk, action = _RISKS.get(type(fault), ("", "inject a fault into {}"))
    whole_hosts = isinstance(fault, _WHOLE_HOST)
    match fault:
        case Disk(effect="error"):
            risk, action = DAMAGE_DATA, "make the disk syncs of {} fail, which can damage its data"
        case Pause(main_only=True):
            risk, action = DAMAGE_DATA, "pause the main process of {}, so that its data can diverge"
        case RemoveMember():
            nodes = [fault.node]
        case Stop():
            whole_hosts = fault.with_all
    return Disruption(action.format(", ".join(nodes)), (*nodes,), risk, whole_hosts=whole_hosts)


def watchdog_resets(
    control: TaskControl, nodes: Sequence[str], cluster: str = ""
) -> Iterator[Disruption]:
    """Yield the host resets that watchdog devices can cause if these nodes are killed or stall."""
    for watchdog in filter(None, map(control.host_faults.watchdog, nodes)):
        yield Disruption(
            f"let a watchdog reset the host of {watchdog.node}, which {watchdog.evidence}",
            (watchdog.node,),
            "" if watchdog.allowed else RESET_HOSTS,
            cluster,
            whole_hosts=True,
            is_side_effect=True,
        )
