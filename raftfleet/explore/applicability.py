"""Determines which faults an exploration can inject into a cluster, and how many at a time."""

from __future__ import annotations

import math
from typing import TYPE_CHECKING

from raftfleet.clock import boot_id
from raftfleet.errors import TaskError, UsageError
from raftfleet.explore.sequences import KINDS, MOST_NODES, Limits
from raftfleet.faults import FillDisk, RemoveMember, injected_by, stalls_nodes
from raftfleet.playbook.engine.secrets import is_secret_name
from raftfleet.session.session import without_secrets
from raftfleet.transport import Command

if TYPE_CHECKING:
    from collections.abc import Sequence

    from raftfleet.cluster import Control

__all__ = ["possible", "settings_in_words"]

_MOST_WRITES = 2000
"""The most writes in one ``write`` step. More would take minutes."""
_TIMEOUT = 10.0
_ELECTIONS = 2


def possible(
    control: Control, kinds: Sequence[str], *, beyond_quorum: bool
) -> tuple[Limits, list[str]]:
    """Return the limits for fault sequences on this cluster, and a warning per skipped kind.

    A fault kind is skipped if any node does not support it. Raises `UsageError` if no kind is left,
    if the cluster is too large, or if it tolerates no node failure and ``beyond_quorum`` is false.
    """
    view = control.look()
    nodes = len(view.nodes)
    if nodes > MOST_NODES:
        raise UsageError(f"{nodes} nodes are too many to explore", hint=f"{MOST_NODES} at most")
    votes = control.system.votes(control.nodes[0])
    # Stay within a minority even if a coordinator elects the leader, because the coordinator's
    # members may run on the same hosts.
    spare = min(nodes - votes.to_go_on(nodes), max((nodes - 1) // 2, 1))
    away = nodes if beyond_quorum else spare
    if away < 1:
        raise UsageError(
            f"with {nodes} node{'s' * (nodes > 1)}, this cluster can spare none",
            hint="say --allow-quorum-loss",
        )
    lacks = {kind: why for kind in kinds if (why := _lacking(control, kind))}
    faults = tuple(kind for kind in kinds if kind not in lacks)
    if not faults:
        raise UsageError("this cluster can have none of the faults", hint="\n".join(lacks.values()))
    if not votes.elsewhere:
        lacks.pop("lose store", None)  # nobody misses it where there is no store
    writes = view.log_keeps * 13 // 10
    control.cluster.settings.compare()
    failover = math.ceil(_ELECTIONS * control.reaction)
    limits = Limits(nodes, away, faults, writes if writes <= _MOST_WRITES else 0, failover)
    return limits, [f"{kind} is not tried: {why}" for kind, why in lacks.items()]


def _lacking(control: Control, kind: str) -> str:
    """Return why a fault kind cannot be injected into some node, or "" if all support it."""
    reasons = (_node_lacks(control, kind, node.name) for node in control.nodes)
    return next(filter(None, reasons), "")


def _node_lacks(control: Control, kind: str, node: str) -> str:
    if stalls_nodes([KINDS[kind][0]]):
        try:
            control.host_faults.check_watchdogs(kind, [node])
        except TaskError as error:
            return f"{error.message}; {error.hint}"
    if kind == "replace":
        if control.system.membership is None:
            return f"the members of {control.system.name} cannot be changed"
        return RemoveMember.cannot_put_back(control, node)
    if kind == "full disk":
        return FillDisk([node]).missing(control)
    if kind == "busy host" and _is_this_machine(control, node):
        return f"{node} shares its processors with raftfleet, which could not watch meanwhile"
    return next((fault.lacking(control, node) for fault in injected_by([KINDS[kind][0]])), "")


def _is_this_machine(control: Control, node: str) -> bool:
    asked = Command("cat /proc/sys/kernel/random/boot_id")
    return control.transport(node).run(asked, timeout=_TIMEOUT).stdout.strip() == boot_id().encode()


def settings_in_words(control: Control) -> str:
    """Return the node count and the product's variables as one line, without secrets.

    The values come from the inventory and from the first node's configuration. Call
    `exploration_limits` first, because it reads that configuration.
    """
    variables = control.cluster.settings.nodes[0].variables
    names = [name for name in sorted(variables) if name.startswith(f"{control.system.name}_")]
    said = [
        f"{name}={value}"
        for name in names
        if not is_secret_name(name) and isinstance(value := variables[name], int | float | str)
    ]
    return ", ".join((f"{len(control.nodes)} nodes", *without_secrets(said)))
