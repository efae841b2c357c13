"""What an exploration may do to a cluster, and the settings that belong in a report of what it finds."""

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
"""More would take minutes."""
_TIMEOUT = 10.0
_ELECTIONS = 2


def possible(
    control: Control, kinds: Sequence[str], *, beyond_quorum: bool
) -> tuple[Limits, list[str]]:
    """Return what sequences of these kinds may do to a cluster, and why it cannot have some."""
    view = control.look()
    nodes = len(view.nodes)
    if nodes > MOST_NODES:
        raise UsageError(f"{nodes} nodes are too many to explore", hint=f"{MOST_NODES} at most")
    votes = control.system.votes(control.nodes[0])
    # No more than a minority, also where others choose the leader: they may live on the same hosts.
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
    """Return why the first node that cannot have a kind of fault cannot; empty if all can."""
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
    """Return how many nodes there are, and what the inventory and the first of them say of the product's settings.

    The nodes were asked for them by `possible`.
    """
    variables = control.cluster.settings.nodes[0].variables
    names = [name for name in sorted(variables) if name.startswith(f"{control.system.name}_")]
    said = [
        f"{name}={value}"
        for name in names
        if not is_secret_name(name) and isinstance(value := variables[name], int | float | str)
    ]
    return ", ".join((f"{len(control.nodes)} nodes", *without_secrets(said)))
