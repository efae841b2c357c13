"""Decides for each of the user's limits whether it is met, exceeded, undecided or not tested.

The checks describe a violation in detail. This module guarantees that the verdict reflects every
limit, whichever checks the drill uses.
"""

import math
from collections.abc import Iterator, Sequence
from typing import Final

from raftfleet.domain.claims import Claim, Holds, UnknownClaim, Violated, worst
from raftfleet.domain.limits import LOST_WRITES
from raftfleet.judge.analysis.limits import limit_amount, limit_name, meets
from raftfleet.judge.analysis.measurements import APPLICATION, Measurement
from raftfleet.judge.checks.finding import Finding, Severity
from raftfleet.util.record import Record
lazy from raftfleet.judge.analysis.drill import DrillFacts

__all__ = ["LimitResult", "judge_limits", "limit_findings", "misnamed_limits"]

_NOT_TESTED: Final = {
    "failover": "no failover was measured",
    "outage": "no client ran",
    "exit": "no node was shut down",
    "latency": "no write counted towards it",
    "data_loss": "no data was read back",
    LOST_WRITES: "no data was read back",
    "time_to_redundancy": "no node had to return by itself",
    "time_to_detection": "no alert was expected",
}
_HINT: Final = "`raftfleet report --details` shows the measurements and the missing evidence"


class LimitResult(Record, frozen=True):
    """The outcome of one limit in one drill.

    ``decisive`` is the measurement that determined ``claim``, or None if the limit did not apply.
    ``only_on_nodes`` is true if an outage limit was checked without any client.
    """

    key: str
    amount: float
    claim: Claim
    decisive: Measurement | None = None
    only_on_nodes: bool = False

    @property
    def is_undecided(self) -> bool:
        """Whether the limit applied, but could not be checked."""
        return self.decisive is not None and isinstance(self.claim, UnknownClaim)


def judge_limits(
    window: DrillFacts, measurements: Sequence[Measurement], findings: Sequence[Finding]
) -> Iterator[LimitResult]:
    """Yield the outcome of each limit of the drill and of its features."""
    measurements = [measurement for measurement in measurements if measurement.counts]
    limits = {key: (limit_name(key), window.drill.budget[key]) for key in window.drill.stated}
    limits |= {m.key: (m.key, m.own_limit) for m in measurements if m.own_limit is not None}
    for key, (name, amount) in limits.items():
        if limited := [each for each in measurements if each.key == key]:
            claims = [_claim(window, name, amount, each, findings) for each in limited]
            claim = worst(*claims)
            has_client = window.features.clients or window.features.contribution.application_outage
            only_on_nodes = key == "outage" and not has_client
            yield LimitResult(key, amount, claim, limited[claims.index(claim)], only_on_nodes)
        else:
            reason = _NOT_TESTED.get(key, "it was not measured")
            yield LimitResult(key, amount, UnknownClaim(name, reason, minor=True))


def limit_findings(limits: Sequence[LimitResult], findings: Sequence[Finding]) -> Iterator[Finding]:
    """Yield a finding for each exceeded or undecided limit that the verdict would not reflect."""
    violated = {f.check for f in findings if f.severity is Severity.VIOLATION}
    would_pass = not (violated or any(f.severity is Severity.GAP for f in findings))
    for limit in limits:
        claim, measurement = limit.claim, limit.decisive
        if measurement is None:
            continue
        if isinstance(claim, Violated) and measurement.check not in violated:
            severity, text = Severity.VIOLATION, f"is exceeded: {claim.problem}"
        elif isinstance(claim, UnknownClaim) and would_pass:
            severity, text = Severity.GAP, f"could not be checked: {claim.reason}"
        else:
            continue
        text = f"{claim.subject} ({limit_amount(limit.key, limit.amount)}) {text}"
        yield Finding(
            measurement.check,
            severity,
            text,
            stated=True,
            hint=measurement.hint or _HINT,
            client=measurement.owner.label,
        )


def misnamed_limits(window: DrillFacts) -> Iterator[Finding]:
    """Yield a warning for each variable that resembles a limit, but did not set one."""
    for text in window.drill.misnamed_limits:
        yield Finding(
            "evidence", Severity.WARNING, text, hint="rename the variable to apply the limit"
        )


def _claim(
    window: DrillFacts,
    name: str,
    limit: float,
    measurement: Measurement,
    findings: Sequence[Finding],
) -> Claim:
    is_met, text = meets(measurement.value, limit), _described(measurement)
    doubt = "the drill did not run to its end" if window.cut else ""
    doubt = "the journal is missing events" if window.holes else doubt
    if is_met is False:
        # A check reports a gap instead if, for example, an unconfirmed fault can explain the value.
        # The application's outage does not rest on the test writes that such a gap concerns.
        severities = {f.severity for f in findings if f.check == measurement.check}
        is_doubted = Severity.GAP in severities and measurement.owner != APPLICATION
        if Severity.VIOLATION in severities or not (doubt or is_doubted):
            return Violated(name, text)
    if is_met and measurement.evidence.count and not (doubt or measurement.missing):
        return Holds(name, measurement.evidence)
    return UnknownClaim(name, doubt or measurement.missing or text, minor=True)


def _described(measurement: Measurement) -> str:
    value, client = measurement.value, measurement.owner.label
    of = f" for {client}" * bool(client)
    if value is None:
        return f"nothing was measured{of}"
    if measurement.key == "data_loss" and 0 < value.lo < 0.001:
        return f"acknowledged writes were lost{of}"
    lo, hi = (limit_amount(measurement.key, round(bound, 3)) for bound in (value.lo, value.hi))
    amount = f"at least {lo}" if math.isinf(value.hi) else lo if lo == hi else f"{lo} to {hi}"
    return f"the measurement{of} is {amount}"
