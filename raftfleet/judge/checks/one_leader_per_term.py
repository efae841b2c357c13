"""`one-leader-per-term`: at most one leader per term (Election Safety in the Raft paper).

Two simultaneous leaders in different terms are legal, and are only reported as a note. Some Raft
implementations identify a leadership by the pair (term, node ID) instead of by the term alone. For
those systems, the check requires at most one leader per pair.
"""

from collections.abc import Iterator

from raftfleet.domain.values import Role, describe_group
from raftfleet.journal import events as ev
lazy from raftfleet.domain.cluster.cluster_state import ClusterState
lazy from raftfleet.judge.analysis.drill import DrillFacts

from .finding import Check, Finding, ReportUpstream, Severity
from .missing_evidence import HINT_STATUS
from .standard import ALWAYS
from .statuses import STATUSES
from .traits import Excuse, Precedence, Stage, Trait, Traits

__all__ = ["ONE_LEADER_PER_TERM"]

_NAME = "one-leader-per-term"


def _judge(window: DrillFacts) -> Iterator[Finding]:
    reported: set[tuple[str, object]] = set()
    watched = {view.group for view in window.opening if view.status.role is not None}
    for event, _, after, news in window.notable_steps:
        if not isinstance(event, ev.StatusSeen):
            continue
        for group, status in event.groups.items():
            if status.role is not None:
                watched.add(group)
            if status.role is not Role.LEADER or (group in after.dynamic and group not in news):
                continue
            for key, finding in (
                *_leaders_of_one_term(event, group, after),
                *_leaders_of_several_terms(event, group, after),
            ):
                if key not in reported:
                    reported.add(key)
                    yield finding
    for group in window.after.fixed_groups or ("every group",):
        if group not in watched:
            text = f"{describe_group(group)}: no node reported its role, so the leaders of each term are unknown"
            yield Finding(_NAME, Severity.GAP, text, group=group)


def _leaders_of_one_term(
    event: ev.StatusSeen, group: str, after: ClusterState
) -> Iterator[tuple[tuple[str, object], Finding]]:
    term = event.groups[group].term
    if term is None:
        return
    nodes = after.claims.get(group, {}).get(term, ())
    if len(nodes) > 1:
        who = " and ".join(sorted(nodes))
        text, severity = (
            f"{describe_group(group)}: {who} were both leader in term {term}",
            Severity.VIOLATION,
        )
        votes = {_vote(after, name, group, term) for name in nodes}
        if len(votes) == len(nodes):
            text += ", with different votes, which this system allows"
            severity = Severity.NOTE
        key = (group, (term, nodes, severity))
        yield key, Finding(_NAME, severity, text, event.node, group, event.t)


def _vote(after: ClusterState, name: str, group: str, term: int) -> tuple[int, int, str]:
    status = after.status(name, group)
    named = status.leader if status and (status.role, status.term) == (Role.LEADER, term) else None
    return after.vote(named or name, term)


def _leaders_of_several_terms(
    event: ev.StatusSeen, group: str, after: ClusterState
) -> Iterator[tuple[tuple[str, object], Finding]]:
    leading = {
        name: status.term
        for name, status in after.views(group).items()
        if status.role is Role.LEADER
    }
    if len(set(leading.values())) > 1:
        who = " and ".join(f"{name} (term {term})" for name, term in sorted(leading.items()))
        text = f"{describe_group(group)}: {who} were leaders at the same time, which this check allows in different terms"
        yield (
            (group, tuple(sorted(leading.items()))),
            Finding(_NAME, Severity.NOTE, text, group=group, t=event.t),
        )


ONE_LEADER_PER_TERM = Check(
    _NAME,
    _judge,
    hint=ReportUpstream(
        "two leaders in one term can lose writes: report it to the system's maintainers with the status.seen events of the journal"
    ),
    gap_hint=HINT_STATUS,
    examines=STATUSES,
    traits=Traits(
        Stage.CONSENSUS,
        Excuse.EARLIER_HOLE,
        flags=Trait.IRREVERSIBLE | Trait.DAMAGE,
        rank=1,
        needs="terms",
        standard=ALWAYS,
        precedence=Precedence.TWO_LEADERS,
    ),
)
