"""Determines which faults `raftfleet explore` can inject into a cluster, and how many at a time."""

from __future__ import annotations

import math
from typing import TYPE_CHECKING

from raftfleet.clock import boot_id
from raftfleet.errors import TaskError, UsageError
from raftfleet.explore.sequences import KINDS, MAX_NODES, Limits
from raftfleet.faults import FillDisk, RemoveMember, injected_by, stalls_nodes
from raftfleet.redaction import is_secret_name
from raftfleet.session.session import without_secrets
from raftfleet.transport import Command

if TYPE_CHECKING:
    from collections.abc import Sequence

    from raftfleet.cluster import Control

__all__ = ["describe_settings", "exploration_limits"]

_MAX_WRITES = 2000
"""The most writes in one ``write`` step. More would take minutes."""
_TIMEOUT = 10.0
_ELECTIONS = 2


def exploration_limits(
    control: Control, kinds: Sequence[str], *, beyond_quorum: bool
) -> tuple[Limits, list[str]]:
    """Determine which faults can be injected into this cluster, and into how many nodes at once.

    Returns the `Limits` for generating fault sequences, and a list of warnings. ``kinds`` lists the
    requested fault kinds. A kind is skipped with a warning unless every node supports it.
    ``beyond_quorum`` allows faults that break the quorum.

    Raises `UsageError` if the cluster has more than `MAX_NODES` nodes, or if no fault can be
    injected.
    """
    view = control.look()
    nodes = len(view.nodes)
    if nodes > MAX_NODES:
        raise UsageError(
            f"explore supports at most {MAX_NODES} nodes, but the cluster has {nodes}",
            hint="use a smaller cluster",
        )
    votes = control.system.votes(control.nodes[0])
    # Stay within a minority even if a coordinator elects the leader, because the coordinator's
    # members may run on the same hosts.
    spare = min(nodes - votes.to_go_on(nodes), max((nodes - 1) // 2, 1))
    away = nodes if beyond_quorum else spare
    if away < 1:
        raise UsageError(
            f"a cluster of {nodes} node{'s' * (nodes > 1)} loses its quorum if any node fails",
            hint="pass --allow-quorum-loss to explore it anyway",
        )
    unsupported = {kind: reason for kind in kinds if (reason := _why_unsupported(control, kind))}
    faults = tuple(kind for kind in kinds if kind not in unsupported)
    if not faults:
        raise UsageError(
            "none of the selected fault kinds can be injected into this cluster",
            hint="\n".join(unsupported.values()),
        )
    if not votes.elsewhere:
        unsupported.pop("lose store", None)  # Not worth a warning if the product has no DCS.
    writes = view.log_keeps * 13 // 10
    control.cluster.settings.compare()
    failover = math.ceil(_ELECTIONS * control.reaction)
    limits = Limits(nodes, away, faults, writes if writes <= _MAX_WRITES else 0, failover)
    return limits, [
        f"skipping the fault kind '{kind}': {reason}" for kind, reason in unsupported.items()
    ]


def _why_unsupported(control: Control, kind: str) -> str:
    """Return why a fault kind cannot be injected into some node, or "" if all support it."""
    reasons = (_why_unsupported_on(control, kind, node.name) for node in control.nodes)
    return next(filter(None, reasons), "")


def _why_unsupported_on(control: Control, kind: str, node: str) -> str:
    if stalls_nodes([KINDS[kind][0]]):
        try:
            control.host_faults.check_watchdogs(kind, [node])
        except TaskError as error:
            return f"{error.message}; {error.hint}"
    if kind == "replace":
        if control.system.membership is None:
            return f"raftfleet cannot change the membership of a {control.system.name} cluster"
        return RemoveMember.cannot_put_back(control, node)
    if kind == "full disk":
        return FillDisk([node]).missing(control)
    if kind == "busy host" and _is_this_machine(control, node):
        return f"{node} runs on the controller, so loading its CPUs would stall raftfleet's own observation"
    return next(
        (fault.why_unsupported(control, node) for fault in injected_by([KINDS[kind][0]])), ""
    )


def _is_this_machine(control: Control, node: str) -> bool:
    asked = Command("cat /proc/sys/kernel/random/boot_id")
    return control.transport(node).run(asked, timeout=_TIMEOUT).stdout.strip() == boot_id().encode()


def describe_settings(control: Control) -> str:
    """Return the cluster's node count and product settings as one line, without secrets.

    Call `exploration_limits` first. That function loads the settings from the hosts.
    """
    variables = control.cluster.settings.nodes[0].variables
    names = [name for name in sorted(variables) if name.startswith(f"{control.system.name}_")]
    settings = [
        f"{name}={value}"
        for name in names
        if not is_secret_name(name) and isinstance(value := variables[name], int | float | str)
    ]
    return ", ".join((f"{len(control.nodes)} nodes", *without_secrets(settings)))
