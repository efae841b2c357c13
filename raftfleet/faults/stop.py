"""The fault that stops or kills a node. The undo starts the node again."""

from collections.abc import Sequence
from typing import ClassVar, Final

from raftfleet.cluster import Ending, TaskControl
from raftfleet.cluster.supervisors import EXTERNAL_SUPERVISORS, is_externally_managed
from raftfleet.util.reasons import Cause, Reason

__all__ = ["AUTO", "SIGNALS", "Stop", "signal_for"]

AUTO: Final = "auto"
SIGNALS: Final = (AUTO, "INT", "TERM", "KILL")
"""The values of a task's argument `signal`."""


def signal_for(control: TaskControl, node: str, signal: str) -> str:
    """Resolve `AUTO` to INT for a deployed node, and to the product's signal for any other node."""
    if signal != AUTO:
        return signal
    is_external = any(n.name == node and is_externally_managed(n.variables) for n in control.nodes)
    return control.system.stop_signal if is_external else "INT"


class Stop:
    """A fault that signals a node's process and waits up to ``grace`` seconds for it to exit.

    The signal KILL simulates a crash. The node stays down until the drill starts it. If raftfleet
    itself is killed, the host restarts the node automatically. With ``with_all``, the whole
    Kubernetes control plane on the node's host is killed too.
    """

    kind: ClassVar[str] = "stop"

    def __init__(self, node: str, signal: str, grace: float, *, with_all: bool = False) -> None:
        self.targets: tuple[str, ...] = (node,)
        self.signal = signal
        self.grace = grace
        self.with_all = with_all

    def missing(self, control: TaskControl) -> str:
        """Return why the node cannot be stopped or could not be restarted, or "" if both work."""
        node, system = self.targets[0], control.system
        if (
            control.undoes_faults
            and system.deploy is None
            and not is_externally_managed(control.node(node).variables)
        ):
            return Reason(
                f"{node} could not be restarted: the adapter of {system.name} does not implement `deploy`, "
                f"and the inventory does not specify how the node is managed ({', '.join(EXTERNAL_SUPERVISORS)})",
                Cause.ADAPTER_INCOMPLETE,
            )
        if self.with_all and not control.node(node).variables.get("kubernetes_config"):
            return Reason(
                f"{node} does not appear to be part of a Kubernetes control plane: "
                "/etc/kubernetes/admin.conf was not found and kubernetes_config is not set",
                Cause.INHERENT,
            )
        return ""

    def inject(self, control: TaskControl) -> bool:
        """Stop the node and return whether its process has exited."""
        stopped = control.cluster.stop(
            self.targets[0],
            signal_for(control, self.targets[0], self.signal),
            self.grace,
            undo_later=control.undoes_faults,
            with_all=self.with_all,
        )
        return stopped.ending is not Ending.ALIVE

    @classmethod
    def injected(cls, control: TaskControl) -> tuple[str, ...]:
        """Return the nodes that this run stopped and that have not been started since.

        Nodes that were removed from the membership are excluded, because `RemoveMember.undo` starts
        them.
        """
        return tuple(name for name in control.stopped if name not in control.removed)

    @classmethod
    def undo(cls, control: TaskControl, nodes: Sequence[str]) -> None:
        """Start the nodes. A plan counts isolated nodes as stopped until their fault is undone."""
        control.cluster.start([name for name in nodes if name in control.stopped])
