"""`endpoints`: every client endpoint must recover from each fault, and must not lose writes.

An endpoint's outage and its lost writes also count against the user's limits. The check applies to
every drill that uses an endpoint, even if the drill does not list it under `expects:`.
"""

from collections.abc import Iterator
from typing import Final

from msgspec.structs import replace

from raftfleet.judge.analysis.limits import meets
from raftfleet.judge.analysis.loss_origins import explanation, remedy, sync_remedy
from raftfleet.judge.analysis.outages import longest_bounds
from raftfleet.judge.checks.data_loss_limit import exceeded_loss_limit, has_loss_limit
from raftfleet.judge.checks.distance import naming_distance
from raftfleet.judge.checks.finding import Check, Examines, Finding, Severity
from raftfleet.judge.checks.selection import enforced_checks, required_checks
from raftfleet.judge.checks.traits import Excuse, Precedence, Stage, Traits
lazy from raftfleet.judge.analysis.drill import DrillFacts

from .analysis import EndpointResult, FailedRecovery, lags_behind
from .events import EndpointDescribed, EndpointKeysRemoved, EndpointSessionHung, EndpointWrite
from .result import Endpoints

__all__ = ["CONNECTION_WORDS", "ENDPOINTS"]

CONNECTION_WORDS: Final = {"pooled": "long-lived connections", "new": "new connections"}
"""The words with which reports refer to the two writers of an endpoint."""

_NAME: Final = "endpoints"
_HINT_PROXY: Final = (
    "check that the proxy's health check or the driver's address list follows the leader"
)
_HINT_POOL: Final = (
    "make the proxy or the pool close its connections to a node that is no longer leader"
)
_HINT_TIMEOUTS: Final = (
    "set connect and request timeouts in the application and the proxy, and give the endpoint the "
    "application's `timeout`"
)
_HINT_SESSIONS: Final = (
    "make the proxy close the sessions to a server that is down (HAProxy: `on-marked-down "
    "shutdown-sessions`), or set a timeout for queries in the application"
)
_HINT_AGAIN: Final = (
    "check the controller's load and its connection to the hosts, and run the drill again"
)
_CLEAR_OUTAGE: Final = 1.0
"""An outage on the nodes that lasts this many seconds must also be visible through an endpoint."""


def _judge(window: DrillFacts) -> Iterator[Finding]:
    for endpoint in window.result(Endpoints).clients:
        if endpoint.bug:
            hint = "fix the client class, and run the drill again"
            yield _finding(
                endpoint,
                Severity.GAP,
                f"was not measured, because its client class has a bug: {endpoint.bug}",
                hint,
            )
            continue
        yield from _recovery(window, endpoint)
        yield from _caveats(window, endpoint)
        yield from _hung_session(window, endpoint)
        yield from _outage(window, endpoint)
        yield from _losses(window, endpoint)
        yield from _residue(window, endpoint)
        if endpoint.stale_reads:
            text = (
                f"returned {endpoint.stale_reads} stale reads, which missed the client's last write"
            )
            yield _finding(endpoint, Severity.NOTE, text)


def _finding(
    endpoint: EndpointResult, severity: Severity, text: str, hint: str = "", *, stated: bool = True
) -> Finding:
    message = f"endpoint {endpoint.name} {text}"
    return Finding(_NAME, severity, message, stated=stated, hint=hint, client=endpoint.label)


def _recovery(window: DrillFacts, endpoint: EndpointResult) -> Iterator[Finding]:
    for failure in endpoint.failed_recoveries:
        if not failure.observed:
            text = f"{_not_recovered(failure)}, but much of that time was not observed"
            yield _finding(endpoint, Severity.GAP, text, _hint_via(endpoint) or _HINT_AGAIN)
        elif failure.hanging > failure.failed:
            text = f"{_not_recovered(failure)}: {failure.hanging} operations got neither a response nor an error"
            yield _finding(endpoint, Severity.VIOLATION, text, _HINT_TIMEOUTS)
        elif not failure.failed:
            text = f"{_not_recovered(failure)}: no request failed, but too few completed to confirm a recovery"
            yield _finding(endpoint, Severity.GAP, text, "raise the endpoint's `recovery_timeout`")
        else:
            first, *others = failure.connections
            which = "" if others else f" on {CONNECTION_WORDS[first]}"
            text = (
                f"{_not_recovered(failure)}; last error: {failure.error} "
                f"({failure.failed} of {failure.sent} operations{which} failed)"
            )
            hint = _HINT_POOL if failure.connections == ("pooled",) else _HINT_PROXY
            yield _finding(endpoint, Severity.VIOLATION, text, _advice(endpoint, hint))
    for node in dict.fromkeys(endpoint.stalled_on):
        text = f"kept failing after the cluster had recovered from the fault on {node}, so its outage can last as long as such a fault"
        yield _finding(endpoint, Severity.WARNING, text, _advice(endpoint))
    if endpoint.recovered is None and not (endpoint.failed_recoveries or _is_cut_off(window)):
        text = "was not tested after the faults, because the cluster did not accept writes"
        hint = "run `raftfleet status` to check the cluster"
        yield _finding(endpoint, Severity.NOTE if endpoint.standard else Severity.GAP, text, hint)


def _caveats(window: DrillFacts, endpoint: EndpointResult) -> Iterator[Finding]:
    """Warn if the standard client needed more than its library's own failover."""
    name, writes = endpoint.name, window.of(EndpointWrite)
    for described in window.of(EndpointDescribed):
        for error, advice in described.caveats if described.endpoint == name else ():
            if any((write.endpoint, write.reason) == (name, error) for write in writes):
                text = f"did not rely on its library's failover, because {error}"
                yield _finding(endpoint, Severity.WARNING, text, advice)


def _hung_session(window: DrillFacts, endpoint: EndpointResult) -> Iterator[Finding]:
    """Warn if the writers recovered only because raftfleet gave up their silent connections."""
    events = [event for event in window.of(EndpointSessionHung) if event.endpoint == endpoint.name]
    for event in events[:1]:
        text = (
            f"left an open session without a response or an error for {event.t - event.since:.0f} s while "
            f"{event.without} was unavailable. raftfleet replaced its writers' connections after "
            f"{event.timeout:g} s, but by default the client library keeps waiting"
        )
        yield _finding(endpoint, Severity.WARNING, text, _HINT_SESSIONS)


def _advice(endpoint: EndpointResult, for_proxy: str = "") -> str:
    """Return the hint for a long outage. The standard client connects without a proxy."""
    if not endpoint.standard:
        return for_proxy
    return endpoint.advice or "check the cluster's failover time, and the client's timeouts"


def _hint_via(endpoint: EndpointResult) -> str:
    """Return advice if the drill took down the host from which an endpoint's clients connect.

    The advice is to choose another host with the endpoint's `via` setting. Otherwise returns "".
    """
    if not endpoint.via_down:
        return ""
    return (
        f"the clients connect through {endpoint.via}, which the drill took down: "
        "set the endpoint's `via` to a host that the drill does not target"
    )


def _is_cut_off(window: DrillFacts) -> bool:
    """Return whether a drill was aborted, or is meant to end with the cluster stopped.

    In both cases, client endpoints are not required to work at the end of the drill.
    """
    return window.cut or window.drill.leaves == "down"


def _not_recovered(failure: FailedRecovery) -> str:
    when = f"while {failure.without} was unavailable" if failure.without else "after the faults"
    return f"did not recover within {failure.timeout:g} s {when}"


def _outage(window: DrillFacts, endpoint: EndpointResult) -> Iterator[Finding]:
    limit, counted = window.drill.budget.get("outage"), endpoint.counted
    if counted is None or endpoint.outage is None:
        return
    direct = longest_bounds(outage for outage in window.outages if not outage.via)
    if limit is not None and not (is_met := meets(counted, limit)):
        source = window.drill.limit_source("outage", limit)
        worst = max(endpoint.outages, key=lambda outage: outage.counted.lo, default=None)
        if worst and is_met is False:
            text = (
                f"acknowledged no write on {CONNECTION_WORDS[worst.connection]} for at least "
                f"{counted.lo:.1f} s ({source})"
            )
            text += f"; last error: {worst.error}" if worst.error else ""
            hint = "shorten the proxy's health check interval, or the driver's retry delay"
            if endpoint.standard and not lags_behind(endpoint, direct):
                hint = "shorten the cluster's failover, or the timeout of the application and of `raft_standard_client`"
            else:
                hint = _advice(endpoint, hint)
            yield _finding(endpoint, Severity.VIOLATION, text, hint)
        elif not window.cut:
            text = (
                f"acknowledged no write for {counted.lo:.2f} s or longer ({source}); "
                "it is unknown whether the outage exceeded the limit"
            )
            hint = _hint_via(endpoint) or "run the drill again"
            if endpoint.stalled_on:
                hint = (
                    "the client stayed on the faulty node. If your application reconnects sooner, "
                    "add it to `raft_endpoints` and set `raft_standard_client: false`"
                )
            finding = _finding(endpoint, Severity.GAP, text, hint)
            yield finding if endpoint.via_down else naming_distance(window, finding, counted)
    if endpoint.standard:  # a deposed leader can keep acknowledging its writes
        return
    if direct and direct.lo >= _CLEAR_OUTAGE and endpoint.outage.hi < direct.lo / 2:
        text = f"kept acknowledging writes while the nodes acknowledged none for {direct.lo:.1f} s"
        hint = "check that `address` leads to this cluster, and that the client waits for the reply"
        yield _finding(endpoint, Severity.WARNING, text, hint)


def _losses(window: DrillFacts, endpoint: EndpointResult) -> Iterator[Finding]:
    drill = window.drill
    required = has_loss_limit(drill) or "writes-survive" in required_checks(window)
    required &= not endpoint.standard or has_loss_limit(drill)  # the nodes' data is the evidence
    if endpoint.lost is None and not (endpoint.write_only or _is_cut_off(window)):
        text = (
            f"could not be checked for lost writes: {endpoint.read_back_error or 'not read back'}"
        )
        hint = "check that the endpoint serves reads after the faults, and run the drill again"
        yield _finding(endpoint, Severity.GAP, text, hint, stated=required)
    for finding in _lost_writes(window, endpoint):
        yield replace(finding, loses_writes=True)


def _lost_writes(window: DrillFacts, endpoint: EndpointResult) -> Iterator[Finding]:
    drill, of = window.drill, f"of {endpoint.acknowledged} acknowledged writes"
    enforced = has_loss_limit(drill) or "writes-survive" in enforced_checks(window)
    if endpoint.lost:
        hint = (
            "check whether the endpoint sent writes to a former leader or reads to a stale replica"
        )
        yield _finding(
            endpoint, Severity.VIOLATION, f"lost {endpoint.lost} {of}", hint, stated=enforced
        )
    if endpoint.lost_as_configured:
        text = f"lost {endpoint.lost_as_configured} {of}"
        cause = explanation(endpoint.loss_origins, endpoint.lost_as_configured)
        losses, origins = window.allowed_losses, endpoint.loss_origins
        hint = sync_remedy(losses) if losses.power_cuts and not origins else remedy(origins, losses)
        if source := exceeded_loss_limit(
            drill, endpoint.lost_as_configured, endpoint.lost_seconds, endpoint.unbounded_seconds
        ):
            text += f": {endpoint.lost_seconds:.1f} s of data ({source}){cause}"
            yield _finding(endpoint, Severity.VIOLATION, text, hint)
        else:
            allowed = Severity.NOTE if endpoint.standard else Severity.WARNING
            severity = Severity.VIOLATION if "writes-survive" in drill.forbids else allowed
            yield _finding(endpoint, severity, f"{text}, as the configuration allows{cause}", hint)


def _residue(window: DrillFacts, endpoint: EndpointResult) -> Iterator[Finding]:
    for event in window.afterwards:
        if (
            isinstance(event, EndpointKeysRemoved)
            and event.endpoint == endpoint.name
            and event.reason
        ):
            text = (
                f"could not delete the drill's keys with the prefix {event.prefix}: {event.reason}"
            )
            hint = "run `raftfleet heal` when the endpoint works again"
            yield _finding(endpoint, Severity.WARNING, text, hint)


ENDPOINTS = Check(
    _NAME,
    _judge,
    hint=_HINT_PROXY,
    examines=Examines(
        "recovered endpoint",
        lambda window: sum(bool(each.recovered) for each in window.result(Endpoints).clients),
        configured=lambda window: window.result(Endpoints).clients,
        parts=lambda window: window.result(Endpoints).claims,
        absent="the drill used no client endpoint",
        action="define `raft_endpoints` in the inventory (docs/guides/endpoints.md)",
    ),
    traits=Traits(Stage.CLIENTS, Excuse.OUTAGE, precedence=Precedence.APPLICATION),
)
