"""Compares the application's writes that a former leader has discarded with the limit for data loss."""

from collections.abc import Iterator

from raftfleet.features.clients.events import ClientsFound
from raftfleet.features.state.analysis import DiscardedWrites
from raftfleet.judge.analysis.loss_origins import explanation, remedy
from raftfleet.judge.checks.data_loss_limit import exceeded_loss_limit, has_loss_limit
from raftfleet.judge.checks.finding import Finding, Severity
lazy from raftfleet.judge.analysis.drill import DrillFacts

__all__ = ["discarded_writes"]


def discarded_writes(drill: DrillFacts, check: str) -> Iterator[Finding]:
    """Yield a finding of ``check`` for each failover in which the application lost writes."""
    result, losses = drill.result(DiscardedWrites), drill.allowed_losses
    clients = [client for found in drill.of(ClientsFound) for client in found.clients]
    accepted = ", ".join(dict.fromkeys(client.label for client in clients if client.accepted))
    all_accepted = accepted and all(client.accepted for client in clients)
    for loss in result.failovers:
        seconds = loss.seconds.lo
        unbounded = 0.0 if losses.configured or all_accepted else seconds
        limit = exceeded_loss_limit(drill.drill, result.count, seconds, unbounded)
        text = f"the application lost about {loss.count} acknowledged writes"
        text += f": {seconds:.1f} s of data ({limit})" if limit else ", as the configuration allows"
        severity = Severity.VIOLATION if limit else Severity.WARNING
        if limit and accepted and not has_loss_limit(drill.drill):
            severity = Severity.GAP
            text += f". The counters do not show whether only the accepted {accepted} sent them"
        yield Finding(
            check,
            severity,
            text + explanation(loss.origins, loss.count),
            stated=True,
            hint=remedy(loss.origins, losses),
            loses_writes=True,
            has_cause=True,
        )
