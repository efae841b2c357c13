"""The supervisors that can run a node on its host.

`raft_service_manager` selects one for nodes that raftfleet deploys. One of the variables of `FOREIGN`
says what runs a node that others deployed.

All other code finds a node's process by its record on the host. So a new supervisor only needs a
class in `SUPERVISORS` and a shell script with its functions in the same folder.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final, Protocol

from raftfleet.errors import UsageError, nearest

from .external_commands import ExternalCommands
from .external_container import ExternalContainer
from .external_pod import ExternalPod
from .external_unit import ExternalUnit
from .external_unit_container import ExternalUnitContainer
from .systemd import SystemdUnit
from .waiter import Waiter

if TYPE_CHECKING:
    from collections.abc import Mapping

    from raftfleet.systems.protocol import Node, System

    from .external import ExternalSupervisor

__all__ = [
    "FOREIGN",
    "MANAGER",
    "SUPERVISORS",
    "ExternalCommands",
    "ExternalContainer",
    "ExternalPod",
    "ExternalUnit",
    "Supervisor",
    "external_supervisor",
    "is_foreign",
    "manager_of",
    "supervisor_of",
    "unit_of",
]

MANAGER: Final = "raft_service_manager"
"""The inventory variable that names the supervisor of a node."""


class Supervisor(Protocol):
    """Runs one node on its host.

    ``functions`` is a shell script with the functions that `on_host/start.sh` calls: ``can_start``
    (if not, it prints ``refused`` and the reason, and fails), ``start_process`` (detached),
    ``turned_away`` (whether that start was rejected) and ``explain`` (prints ``refused`` and the
    reason). They can use ``variables``.

    Each process has the records `life-N` (pid, start time, boot) and `exit-N` (status, uptime).
    With ``keeps_records`` the supervisor writes them itself. Otherwise its functions define
    ``update_record``, which is called before the records are read.

    ``foreign``: others deployed the node. Its functions also define ``how_to_end`` (a signal's number;
    sets ``send`` and ``hold``, shell lines that end the process and keep it down), ``held_down``
    (whether it stays down).
    """

    functions: str
    variables: Mapping[str, str]
    keeps_records: bool
    foreign: bool

    def __init__(self, system: System, node: Node, cluster: str, root: str = "") -> None: ...


SUPERVISORS: dict[str, type[Supervisor]] = {"none": Waiter, "systemd": SystemdUnit}
"""The supervisors by their name in `raft_service_manager`; none: raftfleet itself."""

FOREIGN: dict[str, type[ExternalSupervisor]] = {
    one.variable: one for one in (ExternalUnit, ExternalContainer, ExternalPod, ExternalCommands)
}
"""The supervisors of nodes that others deployed, by the inventory variable that names theirs."""


def is_foreign(variables: Mapping[str, object]) -> bool:
    """Whether others deployed the node with these variables."""
    return any(variables.get(name) for name in FOREIGN)


def external_supervisor(
    system: System, node: Node, cluster: str, root: str = ""
) -> ExternalSupervisor | None:
    """Return what runs a node that others deployed; None for one of ours.

    Raises `UsageError` when the inventory names several, other than a unit and its container.
    """
    named = [name for name in FOREIGN if node.variables.get(name)]
    if named == [ExternalUnit.variable, ExternalContainer.variable]:
        return ExternalUnitContainer(system, node, cluster, root)
    if len(named) > 1:
        raise UsageError(
            f"{node.name}: {' and '.join(named)} are set, but only one of them can run the node",
            hint="keep the one that its host starts it with",
        )
    return FOREIGN[named[0]](system, node, cluster, root) if named else None


def supervisor_of(system: System, node: Node, cluster: str, root: str = "") -> Supervisor:
    """Return the supervisor of a node; raise `UsageError` for an unknown one."""
    if foreign := external_supervisor(system, node, cluster, root):
        return foreign
    return SUPERVISORS[manager_of(node)](system, node, cluster, root)


def unit_of(supervisor: Supervisor) -> str:
    """Return the name of the systemd unit that runs a node, or an empty string."""
    return supervisor.variables.get("unit", "")


def manager_of(node: Node) -> str:
    """Return a node's `raft_service_manager`; raise `UsageError` for an unknown one."""
    wanted = str(node.variables.get(MANAGER, "none"))
    if wanted not in SUPERVISORS:
        close = nearest(wanted, SUPERVISORS)
        raise UsageError(
            f"{node.name}: {MANAGER} is {' or '.join(SUPERVISORS)}, not {wanted!r}",
            hint=f"did you mean {close}?"
            if close
            else "leave it out: raftfleet's own waiter is used",
        )
    return wanted
