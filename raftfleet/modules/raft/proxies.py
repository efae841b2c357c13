"""`node: proxies` of `raft_stop`: stop the proxies that have a standby, in turn."""

from typing import Final

from raftfleet.domain.client_path import KEEPALIVED
from raftfleet.errors import TaskError
from raftfleet.faults.lose_proxy import LoseProxy
from raftfleet.playbook.module import ModuleContext, Result, Status
from raftfleet.util.reasons import Cause, Reason
lazy from raftfleet.cluster import TaskControl
lazy from raftfleet.cluster.related.client_path import PathHop

from .for_a_while import inject_temporarily

__all__ = ["NO_STANDBY", "PROXIES", "fail_proxies"]

PROXIES: Final = "proxies"
NO_STANDBY: Final = Reason(
    "no HAProxy, PgBouncer or keepalived with a standby runs on the nodes' hosts or in `raft_proxy_hosts`",
    Cause.INHERENT,
)


def fail_proxies(control: TaskControl, context: ModuleContext) -> Result | None:
    """Stop each hop until the application works without it. Return None if no hop has a standby.

    A hop that does not fail over ends the task.
    """
    if not (control.undoes_faults or context.check_mode) or control.limit is not None:
        raise TaskError(
            f"`node: {PROXIES}` is allowed only in a drill that undoes its faults, and without `--limit`",
            hint="add `drill:` to the play, and omit `--limit`",
        )
    failed: list[PathHop] = []
    while hop := _next_hop(control, failed):
        fault = LoseProxy(hop)
        result = inject_temporarily(control, [hop.host], fault, None, context)
        if not result.acted_on or context.check_mode:
            return result
        failed.append(hop)
        try:
            problem = control.writes.participants.await_proxy_failover(hop.title)
        finally:
            fault.undo(control, [hop.host])
        if problem:
            break
        if control.other_clusters.is_real:
            control.path.refresh()  # the address has moved to a standby, which is tested next
    if not failed:
        return None
    hosts = tuple(dict.fromkeys(hop.host for hop in failed))
    return Result(Status.CHANGED, values={"proxies": [hop.title for hop in failed]}, acted_on=hosts)


def _next_hop(control: TaskControl, failed: list[PathHop]) -> PathHop | None:
    """Return a hop that has not failed yet. One keepalived per address suffices."""
    done = {(hop.title, hop.unit) for hop in failed}
    moved = {address for hop in failed if hop.product == KEEPALIVED for address in hop.addresses}
    pending = (hop for hop in control.path.get().hops if (hop.title, hop.unit) not in done)
    return next((h for h in pending if h.is_redundant and moved.isdisjoint(h.addresses)), None)
