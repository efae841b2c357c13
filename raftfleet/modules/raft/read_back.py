"""`raft_read_back`: what every node's own store holds of what was written, at rest."""

from __future__ import annotations

from types import MappingProxyType
from typing import TYPE_CHECKING, Any

from raftfleet.playbook.module import Argument, Result

from .base import RaftModule

if TYPE_CHECKING:
    from collections.abc import Mapping

    from raftfleet.playbook.module import ModuleContext

__all__ = ["RaftReadBack"]


class RaftReadBack(RaftModule):
    """Pause the writers, wait until all agree and have caught up, and read every node's own store.

    What is missing is a finding of `writes-survive` or `stores-equal`, not a failed task. A drill
    does this once more at its end by itself.
    Arguments: ``timeout`` (seconds to come to rest; default: from the system's timing).
    Without a quorum nothing can agree: then the live nodes are read at once, and what they hold
    may be outdated.
    Returns: lacks (node -> how many acknowledged writes it lacks), at_rest (bool), without_quorum
    (the nodes that were read without one).
    Check mode: nothing is read. Idempotence: never "changed".
    """

    name = "raft_read_back"
    arguments = MappingProxyType({"timeout": Argument("float")})

    def run(self, arguments: Mapping[str, Any], context: ModuleContext) -> Result:
        """Read."""
        control = self.control_as(context)
        if control.system.writes is None:
            return self.without("writes")
        if context.check_mode:
            return Result(values={"lacks": {}, "at_rest": True})
        alone = control.writes.without_quorum()
        lacks, not_at_rest = control.writes.read_back(arguments["timeout"])
        short = [f"{node} lacks {count}" for node, count in lacks.items() if count]
        msg = "; ".join(filter(None, [not_at_rest, *short]))
        values = {"lacks": lacks, "at_rest": not_at_rest is None, "without_quorum": alone}
        return Result(msg=msg, values=values, timed_out=not_at_rest is not None and not alone)
