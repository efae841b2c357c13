"""Make a drill inconclusive if it lists a check that had nothing to examine.

Some checks depend on optional settings or tasks, such as health probes or a switchover. They report
nothing if those are absent, which must not count as a pass for a drill that relies on them.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from raftfleet.analysis.operations import MAINTENANCE, SWITCHOVER
from raftfleet.journal.messaging_events import DeliverySampled, ReplicasAwaited
from raftfleet.journal.probe_events import ProbeStarted

from .finding import Finding, Severity
from .message_findings import MESSAGING_CHECKS

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from raftfleet.analysis.drill import DrillFacts

__all__ = ["nothing_to_check"]


class _Prerequisite(NamedTuple):
    """A setting or task without which a check has nothing to examine, such as a health probe.

    ``present`` tests whether a drill has it. ``problem`` and ``action`` are the message and the
    advice if it does not. ``evidence`` optionally names a counter, and no finding is made if the
    drill already requires a minimum for that counter under `evidence:`.
    """

    present: Callable[[DrillFacts], object]
    problem: str
    action: str
    evidence: str = ""


_PREREQUISITES = {
    "switchover-completes": _Prerequisite(
        lambda window: window.operations_of(SWITCHOVER),
        "the drill requested no switchover",
        "add a `raft_switchover` task",
        "switchovers",
    ),
    "maintenance-completes": _Prerequisite(
        lambda window: window.operations_of(MAINTENANCE),
        "the drill ran no maintenance command",
        "add a `raft_maintenance` task with a command that is not skipped",
        "maintenance_operations",
    ),
    "probes": _Prerequisite(
        lambda window: window.of(ProbeStarted),
        "no health probe is defined",
        "define `raft_probes` in the inventory (docs/guides/probes.md)",
    ),
    "endpoints": _Prerequisite(
        lambda window: window.endpoints,
        "the drill used no client endpoint",
        "define `raft_endpoints` in the inventory (docs/guides/endpoints.md)",
    ),
    **dict.fromkeys(
        MESSAGING_CHECKS,
        _Prerequisite(
            lambda window: window.messaging,
            "the drill sent no messages",
            "run the drill with `--messaging` (docs/guides/messaging.md)",
        ),
    ),
    "replicas-in-sync": _Prerequisite(
        lambda window: window.of(ReplicasAwaited),
        "the drill did not wait for in-sync replicas",
        "add a `raft_replicas` task that is not skipped",
    ),
    "delivery-sample": _Prerequisite(
        lambda window: window.of(DeliverySampled),
        "the drill sent no sample of messages",
        "add a `raft_deliver` task that is not skipped",
    ),
    "latency": _Prerequisite(
        lambda window: "latency" in window.drill.budget,
        "no latency limit is set",
        "set `max_latency`",
    ),
}


def nothing_to_check(window: DrillFacts) -> Iterator[Finding]:
    """Yield a finding for each check that a drill lists, but that had nothing to examine."""
    if window.cut:  # the drill is inconclusive already, and may not have reached the task
        return
    drill = window.drill
    for check, needed in _PREREQUISITES.items():
        if check not in (*drill.expects, *drill.forbids) or drill.evidence.get(needed.evidence):
            continue
        if not needed.present(window):
            key = "expects" if check in drill.expects else "forbids"
            text = f"the check `{check}` had nothing to examine, because {needed.problem}"
            hint = f"{needed.action}, or remove `{check}` from `{key}:`"
            yield Finding(check, Severity.GAP, text, stated=True, hint=hint)
