"""The application's own clients in the reports of a run."""

from collections.abc import Iterator, Sequence
from typing import Annotated, Final, TypedDict

from raftfleet.domain.values import Interval
from raftfleet.judge.analysis.spans import longest_of
from raftfleet.judge.report.feature_report import FeatureReport
from raftfleet.judge.report.json_values import From, OptionalText, Seconds, to_json
from raftfleet.judge.report.marks import Charts, Lane, Mark, in_rows
from raftfleet.judge.report.rows import Place, ResultRow
from raftfleet.judge.report.text import duration_range
from raftfleet.judge.verdict import DrillJudgement, Judgement, Verdict
lazy from raftfleet.journal import Journal
lazy from raftfleet.judge.verdict.summary import DrillSummary

from .analysis.connections import ClientFate, Outcome
from .result import ApplicationClients
lazy from .analysis.writes import ApplicationWrites, Gap

__all__ = ["ClientsReport"]

_LANES: Final = 8
_DETAILS: Final = 30
_OUTAGE: Final = "outage"


class ApplicationClient(TypedDict):
    """One address that used the cluster before the fault, other than raftfleet and the nodes.

    A process on the nodes' host has `local:PROGRAM` as its ``address``.
    ``nodes`` are the nodes that it used then. ``outcome`` is `rejected`, `pinned`, `unknown`,
    `not seen again`, `connected` or `idle`. ``accepted`` is the user's reason.
    """

    address: Annotated[str, From("client.address")]
    name: Annotated[OptionalText, From("client.name")]
    logins: Annotated[list[str], From("client.login_names")]
    nodes: Annotated[list[str], From("client.nodes")]
    outcome: Annotated[str, From("outcome.value")]
    rejection: Annotated[str | None, From("rejection.text")]
    accepted: Annotated[OptionalText, From("client.accepted")]


class _Keys(TypedDict):
    """``clients`` holds the application's own clients, the busiest first.

    ``application_outage`` is the longest time without a write of the application. It is null if the
    application had no outage, or if its writes were not measured. Its upper bound is null if the
    application did not write again.
    """

    clients: Annotated[list[ApplicationClient], From("fates")]
    application_outage: Annotated[Seconds | None, From("outage")]


class ClientsReport(FeatureReport):
    """Shows what became of each client."""

    json_type = _Keys

    def rows(self, drill: DrillSummary) -> Iterator[ResultRow]:
        """Yield the line `clients`. It is routine if nothing was counted or seen."""
        result = drill.features[ApplicationClients]
        unseen = [
            "not followed, because `raft_clients` is false"
            if found.disabled
            else found.unknown_text
            for found in result.found
        ]
        parts = [*_groups(result.fates), *[text for text in unseen if text][:1]]
        if writes := _writes(result.writes, has_clients=bool(result.fates)):
            parts.insert(len(parts) if result.lockouts else 0, writes)
        if result.found:
            yield ResultRow(
                "clients",
                "; ".join(parts) or "no other client was seen",
                _verdict(result),
                minor=not (result.fates or any(each.has_written for each in result.writes)),
                routine=not parts,
                brief=parts[0] + "; ..." * (len(parts) > 1) if parts else "",
                place=Place.AVAILABILITY,
            )

    def details(self, drill: DrillJudgement) -> Iterator[str]:
        """Yield a line for each object with steady writes, and for each client, the worst outcomes first."""
        result = drill.features[ApplicationClients]
        for each in (each for writes in result.writes for each in writes.objects):
            name = each.pace.label or "all"
            outage = longest_of(gap.length for gap in each.gaps)
            yield (
                f"application writes ({name}): {each.pace.rate:.1f}/s before, {each.rate:.1f}/s "
                f"after, {f'outage {duration_range(outage)}' if outage else 'no outage'}"
            )
        fates = sorted(result.fates, key=_rank)
        for fate in fates[:_DETAILS]:
            address = f" ({fate.client.address})" * bool(fate.client.name)
            yield f"client {fate.client.description}{address}: {_outcome(fate, in_full=True)}"
        if others := fates[_DETAILS:]:
            yield f"{len(others)} more clients are listed in summary.json"

    def json(self, drill: DrillJudgement) -> _Keys:
        """Return the keys `clients` and `application_outage`."""
        return to_json(_Keys, drill.features[ApplicationClients])

    def lanes(self, judgement: Judgement, journal: Journal) -> Iterator[Lane]:
        """Yield the application's outages, and a lane for each client that stays rejected."""
        del journal
        result = judgement.features[ApplicationClients]
        if gaps := [gap for writes in result.writes for gap in writes.gaps]:
            yield Lane("Clients", "application", in_rows([*map(_gap_mark, gaps)]))
        rejected = [(fate, fate.rejection.last) for fate in result.fates if fate.rejection]
        for fate, last in rejected[:_LANES]:
            text = f"{fate.client.label}: {_outcome(fate, in_full=True)}"
            start, end = Interval(fate.since, fate.since), Interval(last, last)
            mark = Mark(_OUTAGE, start, end, text, "still rejected")
            yield Lane("Clients", fate.client.label, in_rows([mark]))

    def charts(self, judgement: Judgement, zero: float) -> Charts:
        """Return the application's writes per second."""
        drills = judgement.features[ApplicationClients].writes
        rates = (rate for writes in drills for rate in writes.rates)
        return Charts(application=[(round(t - zero, 3), round(rate, 2)) for t, rate in rates])


def _gap_mark(gap: Gap) -> Mark:
    length = duration_range(gap.length)
    return Mark(_OUTAGE, gap.start, gap.end, f"the application did not write for {length}", length)


def _verdict(result: ApplicationClients) -> Verdict:
    is_proven = result.lockouts or any(s.attempts and not s.unread for s in result.silences)
    return (Verdict.FAIL if is_proven else Verdict.INCONCLUSIVE) if result.halted else Verdict.PASS


def _writes(drills: Sequence[ApplicationWrites], *, has_clients: bool) -> str:
    """Describe the application's writes in the last drill that measured them, or why none did."""
    for writes in [writes for writes in drills if writes.objects][-1:]:
        before = sum(each.pace.rate for each in writes.objects)
        after = "unknown" if writes.is_silent and writes.unread else "none"
        if not writes.is_silent:
            after = f"{_rate(sum(each.rate for each in writes.objects))}/s"
        return f"{_rate(before)} application writes/s before the fault, {after} after it"
    for writes in drills:
        if writes.unknown:
            text = f"it is unknown whether the application's writes resumed ({writes.unknown})"
            return text * (has_clients or writes.has_written)
    consequence = ", so a rare writer's outage is unknown" * has_clients
    return f"no application writes were counted before the fault{consequence}" * bool(drills)


def _rate(rate: float) -> str:
    return f"{rate:.{int(rate < 1)}f}"


def _rank(fate: ClientFate) -> int:
    return [*Outcome].index(fate.outcome)


def _groups(fates: Sequence[ClientFate]) -> Iterator[str]:
    """Name the busiest client of each outcome. Of a client's several drills, the worst counts."""
    worst: dict[str, ClientFate] = {}
    for fate in sorted(fates, key=_rank):
        worst.setdefault(fate.client.address, fate)
    for outcome in Outcome:
        if group := [fate for fate in worst.values() if fate.outcome is outcome]:
            text = f"{group[0].client.label} {_outcome(group[0])}"
            yield f"{text} (and {len(group) - 1} more)" if group[1:] else text


def _outcome(fate: ClientFate, *, in_full: bool = False) -> str:
    match fate.outcome:
        case Outcome.REJECTED if fate.rejection:
            text = f"still rejected by {fate.node}" + f": {fate.rejection.text}" * in_full
        case Outcome.PINNED:
            text = f"back only with {fate.node}"
        case Outcome.UNKNOWN:
            text = f"unknown, because {fate.reason}" if in_full else "not followed"
        case _:
            text = fate.outcome.value
    reason = f": {fate.client.accepted}" * in_full
    return f"{text} (accepted{reason})" if fate.client.accepted else text
