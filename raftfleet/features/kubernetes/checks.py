"""`api-servers`: `kubectl apply` must work again after a fault, within the user's outage limit.

A failure within that limit does not affect the verdict, because a Kubernetes API server is expected
to fail while the datastore node on its host is down.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from raftfleet.checks.finding import Check, Finding, Severity

from .result import ApiServers

if TYPE_CHECKING:
    from collections.abc import Iterator

    from raftfleet.analysis.drill import DrillFacts

    from .result import AppliedChanges

__all__ = ["API_SERVERS"]

_NAME = "api-servers"


def _judge(window: DrillFacts) -> Iterator[Finding]:
    for changes in window.result(ApiServers).servers:
        node = None if changes.of_all else changes.server
        through = f"through {changes.server}"
        if changes.slowest is None:
            text = f"no `kubectl apply` succeeded {through}: {changes.reason}"
            hint = "check that `kubectl` works with that API server. To skip the API servers, set `kubernetes_config: ''` in the inventory"
            yield Finding(_NAME, Severity.GAP, text, node, stated=True, hint=hint)
        elif changes.failed is not None:
            yield from _failed(window, changes, f"`kubectl apply` {through} kept failing for", node)


def _failed(
    window: DrillFacts, changes: AppliedChanges, text: str, node: str | None
) -> Iterator[Finding]:
    assert changes.failed is not None  # noqa: S101 - checked by the caller
    text += f" {changes.failed.lo:.1f}-{changes.failed.hi:.1f} s"
    stated = changes.of_all and "outage" in window.drill.stated
    if not changes.recovered:
        yield Finding(
            _NAME,
            Severity.WARNING,
            f"{text}, and was still failing when the drill ended: {changes.reason}",
            node,
        )
    elif stated and changes.failed.lo > window.drill.budget["outage"]:
        text = f"{text} ({window.drill.stated['outage']}): {changes.reason}"
        yield Finding(_NAME, Severity.VIOLATION, text, node, stated=True)
    else:
        yield Finding(_NAME, Severity.NOTE, f"{text}: {changes.reason}", node, stated=True)


API_SERVERS = Check(_NAME, _judge, hint="check the API server: kubectl get --raw '/readyz?verbose'")
