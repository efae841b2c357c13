"""The texts that state a verdict's scope and the result of each client endpoint."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from msgspec.structs import replace

from raftfleet.analysis.messaging.scope import MessagingScope, combined_scope
from raftfleet.analysis.spans import longest_of
from raftfleet.checks.endpoints import CONNECTION_WORDS

from .text import duration_range, one_line

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from raftfleet.analysis.endpoints import EndpointResult
    from raftfleet.checks import Judgement

__all__ = ["combined_endpoints", "endpoint_text", "scope_of", "scope_text"]

_SIMILAR: Final = 0.5
"""The outages of an endpoint's two writers are shown separately if they differ by more seconds."""


def scope_text(endpoints: Sequence[str], messaging: MessagingScope) -> str:
    """Return a phrase that states how a drill's clients reached the cluster.

    Examples are "directly on the nodes" and "on the nodes and through the endpoint app".
    ``endpoints`` names the client endpoints, and ``messaging`` the messaging clients that ran.
    """
    through = f"through the endpoint{'s' * (len(endpoints) > 1)} {', '.join(endpoints)}"
    writes = f"on the nodes and {through}" if endpoints else "directly on the nodes"
    if messaging.tested:
        text = f"with {' and '.join(messaging.tested)} producers and consumers"
        if endpoints or not messaging.only_messages:
            text = f"{writes}, and {text}"
        return f"{text}; not with {' or '.join(messaging.untested)}" if messaging.untested else text
    if messaging.untested:
        covered = "the nodes' status" if messaging.only_messages else "key-value writes"
        text = f"{writes}; only {messaging.covered or covered}, not message delivery"
        return text if messaging.simulated or messaging.given_up else f"{text} (add `--messaging`)"
    return writes if endpoints else f"{writes}; `raft_endpoints` adds the application's path"


def scope_of(judgement: Judgement) -> str:
    """Return a phrase that states how the clients of a run's drills reached the cluster.

    An example is "on the nodes and through the endpoint app".
    """
    names = (endpoint.name for drill in judgement.drills for endpoint in drill.endpoints)
    messaging = combined_scope(drill.messaging_scope for drill in judgement.drills)
    return scope_text(list(dict.fromkeys(names)), messaging)


def endpoint_text(endpoint: EndpointResult, limit: float | None = None) -> str:
    """Describe a client endpoint's outage and lost writes. ``limit`` is the user's outage limit."""
    if endpoint.bug or not endpoint.acknowledged:
        why = "its client has a bug" if endpoint.bug else "no write was acknowledged"
        return f"{endpoint.name}: not measured, because {why}"
    parts = ["did NOT recover"] if endpoint.recovered is False else []
    parts.append(_outage(endpoint))
    if limit is not None and endpoint.counted:
        how = "is met" if endpoint.counted.hi <= limit else "could not be checked"
        parts.append(
            f"your limit of {limit:g} s {'is EXCEEDED' if endpoint.counted.lo > limit else how}"
        )
    parts.append(_lost(endpoint))
    if endpoint.recovered is False and endpoint.last_error:
        parts.append(f"last error: {one_line(endpoint.last_error)}")
    return f"{endpoint.name}: {'; '.join(parts)}"


def _outage(endpoint: EndpointResult) -> str:
    longest = endpoint.outage
    if longest is None:
        return "outage not known"
    if not endpoint.outages:
        return f"no outage longer than {longest.hi + 0.05:.1f} s"
    if all(longest.lo - bounds.lo <= _SIMILAR for bounds in endpoint.longest.values()):
        return f"outage {duration_range(longest)}"
    return "outage " + ", ".join(
        f"{duration_range(bounds)} on {CONNECTION_WORDS[connection]}"
        for connection, bounds in endpoint.longest.items()
    )


def _lost(endpoint: EndpointResult) -> str:
    of = f"of {endpoint.acknowledged} writes"
    if endpoint.lost:
        return f"LOST {endpoint.lost + endpoint.lost_as_configured} {of}"
    if endpoint.lost_as_configured:
        return f"lost {endpoint.lost_as_configured} {of} as configured"
    return "lost writes not known" if endpoint.lost is None else f"lost none {of}"


def combined_endpoints(results: Iterable[EndpointResult]) -> tuple[EndpointResult, ...]:
    """Combine each endpoint's results from several drills: the longest outages and total counts."""
    combined: dict[str, EndpointResult] = {}
    for result in results:
        earlier = combined.get(result.name)
        combined[result.name] = result if earlier is None else _combined(earlier, result)
    return tuple(combined.values())


def _combined(first: EndpointResult, second: EndpointResult) -> EndpointResult:
    lost, recovered = (first.lost, second.lost), (first.recovered, second.recovered)
    return replace(
        second,
        acknowledged=first.acknowledged + second.acknowledged,
        outages=first.outages + second.outages,
        longest={
            name: bounds
            for name in {**first.longest, **second.longest}
            if (bounds := longest_of([first.longest.get(name), second.longest.get(name)]))
        },
        counted=longest_of([first.counted, second.counted]),
        recovered=False if False in recovered else None if None in recovered else True,
        lost=sum(filter(None, lost)) or (None if None in lost else 0),
        lost_as_configured=first.lost_as_configured + second.lost_as_configured,
        last_error=(first if first.recovered is False else second).last_error,
        bug=first.bug or second.bug,
    )
