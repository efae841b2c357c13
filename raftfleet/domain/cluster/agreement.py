"""Decides whether the nodes of a cluster have converged, and which nodes are lagging.

A drill uses these functions to wait for convergence, and checks use them afterwards.
"""

import math
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence

from raftfleet.domain.values import GroupStatus, Role, describe_group
from raftfleet.util.record import Record

from .cluster_state import SETTLES, ClusterState, Leader, Mark, Observation, ProcessState
from .dynamic_groups import is_changing, is_out_of_service, newest_status, some_of
from .product_terms import in_product_terms

__all__ = [
    "Disagreement",
    "awaits_quorum",
    "behind",
    "describe_status",
    "describe_views",
    "disagreement",
    "disagreements",
    "format_voters",
    "group_disagreements",
    "lag",
    "minority",
    "reported_problem",
    "serves_without",
    "stalled_replicas",
    "unmarked",
    "watermarks",
]


_NO_INDEX = -1
"""The catch-up target of a dynamic Raft group whose nodes report no log index."""


class Disagreement(Record, frozen=True):
    """One reason why the nodes have not converged, such as different leaders or a lagging replica.

    ``nodes`` lists the nodes that deviate, if they are known. The problem has existed at least
    since the time ``since``.
    """

    text: str
    since: float
    group: str | None = None
    nodes: tuple[str, ...] = ()


def disagreement(
    cluster_state: ClusterState,
    *,
    nodes: Iterable[str] | None = None,
    now: float | None = None,
    settles: float = SETTLES,
) -> str | None:
    """Return one message with every reason why the nodes have not converged, or None if they have."""
    problems = disagreements(cluster_state, nodes=nodes, now=now, settles=settles)
    texts = [problem.text for problem in problems]
    text = some_of(texts, 3 if cluster_state.dynamic else len(texts), "; ")
    return in_product_terms(cluster_state, text) if text else None


def reported_problem(cluster_state: ClusterState, now: float | None = None) -> str:
    """Return the first alarm, or reason against a failover, that a node reports, or ""."""
    reported = (
        f"{name} reports: {text}"
        for group in cluster_state.fixed_groups
        for name, status in cluster_state.views(group, now).items()
        for text in (*(status.alarms or ()), status.no_failover)
        if text
    )
    return next(reported, "")


def disagreements(
    cluster_state: ClusterState,
    *,
    nodes: Iterable[str] | None = None,
    now: float | None = None,
    settles: float = SETTLES,
) -> list[Disagreement]:
    """Return every reason why these nodes have not converged.

    The nodes have converged if all are alive and, in every Raft group, they:

    - report the same live leader, term and voters (or all accept writes, in a leaderless system),
    - see every follower as a failover candidate, where the product reports that, and
    - have applied every entry that some node applied more than ``settles`` seconds ago.

    Entries that existed when a node was first observed are of unknown age, so they get no such
    grace period. ``nodes`` defaults to all nodes that are not known to be down.
    """
    if nodes is None:
        down = cluster_state.nodes_in_state(ProcessState.DOWN, now=now)
        nodes = [name for name in cluster_state.nodes if name not in down]
    wanted = sorted(nodes)
    now = cluster_state.t if now is None else now
    if not wanted:
        return [Disagreement("no node is up", now)]
    process_state = {name: cluster_state.process_state(name, now) for name in wanted}
    live = [name for name in wanted if process_state[name] is ProcessState.ALIVE]
    problems = [
        Disagreement(f"{name} is {process_state[name]}", now, None, (name,))
        for name in wanted
        if name not in live
    ]
    not_ready = {name: why for name, why in cluster_state.not_ready(now).items() if name in live}
    problems += [
        Disagreement(f"{name} is not ready, because {why}", now, None, (name,))
        for name, why in not_ready.items()
    ]
    live = [name for name in live if name not in not_ready]
    if live and not cluster_state.groups:
        problems.append(Disagreement("no node reports any Raft group", now))
    for group in sorted(cluster_state.groups, key=cluster_state.is_dynamic) if live else ():
        disagreeing = group_disagreements(cluster_state, group, live, now=now, settles=settles)
        problems += disagreeing
        if not (disagreeing or group in cluster_state.dynamic):
            problems += _unseen(cluster_state, group, live)
    return problems


def _unseen(
    cluster_state: ClusterState, group: str, nodes: Sequence[str]
) -> Iterator[Disagreement]:
    """Yield a `Disagreement` for each node whose list of failover candidates omits an eligible voter.

    Only some products report such a list.
    """
    candidates = {
        name
        for name in cluster_state.voting.intersection(nodes)
        for status in [cluster_state.status(name, group)]
        if not (status and (status.cannot_lead or status.never_seen))
    }
    for name in nodes:
        observation = cluster_state.node(name).groups.get(group)
        if observation is None or observation.status.sees is None:
            continue
        if unseen := sorted(candidates - {observation.status.leader, *observation.status.sees}):
            text = f"{describe_group(group)}: {name} does not see {' and '.join(unseen)} as a failover candidate"
            yield Disagreement(text, observation.t, group, (name,))


def lag(cluster_state: ClusterState, nodes: Iterable[str]) -> str | None:
    """Return a message that names the lagging replicas, if lag is the cluster's only problem.

    Return None if no replica lags, or if the nodes also disagree in another way. Lag is often
    brief, so callers should check again before they report it.
    """
    wanted = list(nodes)
    if disagreements(cluster_state, nodes=wanted, settles=math.inf):
        return None
    return disagreement(cluster_state, nodes=wanted)


def stalled_replicas(
    before: ClusterState, now: ClusterState, nodes: Iterable[str]
) -> tuple[str, ...]:
    """Return the replicas that lag in the state ``now`` and applied no entry since ``before``."""
    wanted = list(nodes)
    if lag(now, wanted) is None:
        return ()

    def applied(cluster_state: ClusterState, node: str, group: str) -> int | None:
        status = cluster_state.status(node, group)
        return status.last_applied if status else None

    late = {
        (node, problem.group)
        for problem in disagreements(now, nodes=wanted)
        if problem.group
        for node in problem.nodes
    }
    return tuple(sorted({n for n, g in late if applied(before, n, g) == applied(now, n, g)}))


def group_disagreements(
    cluster_state: ClusterState,
    group: str,
    nodes: Sequence[str],
    *,
    now: float | None = None,
    settles: float = SETTLES,
) -> list[Disagreement]:
    """Return the reasons why ``nodes`` have not converged in one Raft group.

    Examples are different leaders, different voters and a lagging replica. A dynamic Raft group,
    such as a queue, is exempt while it is being created or deleted, and while it has no leader
    because its replicas are down.
    """
    now = cluster_state.t if now is None else now
    leader = cluster_state.leader(group, now)
    if group in cluster_state.dynamic:
        nodes = [name for name in nodes if cluster_state.holds(name, group)]
        if not nodes or is_changing(cluster_state, group, now):
            return []
        if leader is None and is_out_of_service(cluster_state, group):
            return []
    observations = {name: cluster_state.node(name).groups.get(group) for name in nodes}
    views = {
        name: observation.status if observation else None
        for name, observation in observations.items()
    }
    since = max(
        (observation.t for observation in observations.values() if observation), default=now
    )
    leaderless = cluster_state.leaderless
    if leader is None:
        return [Disagreement(_why_no_leader(cluster_state, group, views, now), since, group)]
    disagreeing = {
        name: status
        for name, status in views.items()
        if status is None or not _follows(status, leader)
    }
    if disagreeing:
        who = f"{describe_group(group)}: not all follow {leader.node} in term {leader.term}"
        if leaderless:
            who = f"{describe_group(group)}: not all nodes accept writes"
        return [
            Disagreement(f"{who}: {_describe_all(disagreeing)}", since, group, tuple(disagreeing))
        ]
    seen = {  # a learner may be unable to list the members
        name: status.voters
        for name, status in views.items()
        if status and (status.voters is not None or status.role is not Role.LEARNER)
    }
    if len(set(seen.values())) > 1:
        text = f"{describe_group(group)}: the nodes see different voters: {describe_views(seen, format_voters)}"
        return [Disagreement(text, since, group, minority(seen))]
    if copying := {name for name in nodes if _awaits_resync(cluster_state, name, group)}:
        who = " and ".join(sorted(copying))
        text = f"{describe_group(group)}: waiting for {who} to resynchronise from the leader {leader.node}"
        return [Disagreement(text, since, group, tuple(copying))]
    reached = max(
        (
            observation.status.last_applied or 0
            for observation in observations.values()
            if observation
        ),
        default=0,
    )
    due = next(
        (m for m in reversed(cluster_state.marks.get(group, ())) if now - m.t > settles), None
    )
    if due and due.index > reached:  # No node has reached this index any more.
        counts_anew = any(
            observation.status.history for observation in observations.values() if observation
        )
        due = None if counts_anew else Mark(reached, due.t)  # The cluster was recreated.
    return [
        Disagreement(f"{describe_group(group)}: {name} {text}", since, group, (name,))
        for name, observation in observations.items()
        if observation and not observation.status.witness
        for text, since in _overdue(observation, due, now, settles)
    ]


def _why_no_leader(
    cluster_state: ClusterState, group: str, views: Mapping[str, GroupStatus | None], now: float
) -> str:
    """Explain why a Raft group has no confirmed leader, based on the nodes' last statuses."""
    responding = cluster_state.answering(now)
    details = "; ".join(
        f"{name} {describe_status(status)}"
        if name in responding
        else f"{name} {_describe_silence(cluster_state, name, now)}"
        for name, status in views.items()
    )
    silent_leaders = [
        name
        for name, status in views.items()
        if status and status.role in {Role.LEADER, Role.PEER} and name not in responding
    ]
    if cluster_state.leaderless:
        problem = (
            "has no responding node that takes writes" if silent_leaders else "takes no writes"
        )
    elif claimant := cluster_state.claimant(group, now):
        problem = (
            f"has no confirmed leader, because most responding voters do not follow {claimant.node}"
            f" in term {claimant.term}"
        )
    elif silent_leaders:
        problem = f"has no responding leader (last known: {', '.join(silent_leaders)})"
    elif cluster_state.unlisted and (leader := cluster_state.unlisted_leader(group, now)):
        return f"{describe_group(group)} is led by {leader[1:]}, which is not in the inventory"
    elif cluster_state.unlisted:
        problem = "has no leader among the nodes of the inventory"
    else:
        problem = "has no leader"
    return f"{describe_group(group)} {problem}: {details}"


def _describe_silence(cluster_state: ClusterState, name: str, now: float) -> str:
    node = cluster_state.node(name)
    if node.process is ProcessState.DOWN:
        return "is down"
    if node.heard is None:
        return "has never responded"
    return f"has not responded to status requests for {now - node.heard:.1f} s"


def _follows(status: GroupStatus, leader: Leader) -> bool:
    if status.role in {Role.PEER, Role.WAITING}:
        return status.role is Role.PEER
    return (status.leader, status.term) == (leader.node, leader.term)


def _awaits_resync(cluster_state: ClusterState, node: str, group: str) -> bool:
    """Return whether a replica has yet to resynchronise with the current leader.

    That is the case if its replication history ID differs from the leader's, or if it is missing
    from the Raft group's in-sync replicas.
    """
    status = cluster_state.status(node, group)
    if status and status.in_sync is not None:
        return node not in (newest_status(cluster_state, group).in_sync or ())
    leader = cluster_state.leader(group) if status and status.history else None
    led = cluster_state.status(leader.node, group) if leader else None
    if led is None or status is None or not (led.history and status.history):
        return False
    return status.history != led.history


def _overdue(
    observation: Observation, due: Mark | None, now: float, settles: float
) -> Iterator[tuple[str, float]]:
    """Yield (message, since when) if a node is behind in applying its log.

    ``due`` is a log index that the cluster reached long enough ago for every node to have applied
    it. A leader is also behind if it has unapplied entries and has made no progress for ``settles``
    seconds.
    """
    applied, last = observation.status.last_applied, observation.status.last_log or 0
    have = "has not reported applying any" if applied is None else f"has applied {applied}"
    if due and (applied or 0) < due.index:
        long = f" {now - due.t:.0f} s ago" if math.isfinite(due.t) else " earlier"
        text = f"{have} of {due.index} (an index that the cluster reached{long})"
        if delay := observation.status.delay:
            text += f". It is configured with a delay of {delay:,} s, so exclude it from failovers"
        yield text, due.t
    elif (
        observation.status.role is Role.LEADER
        and (applied or 0) < last
        and now - observation.moved > settles
    ):
        long = (
            f" (no progress for {now - observation.moved:.0f} s)"
            if math.isfinite(observation.moved)
            else ""
        )
        yield f"{have} of the {last} entries in its log{long}", observation.moved


def _describe_all(views: Mapping[str, GroupStatus | None]) -> str:
    return "; ".join(f"{name} {describe_status(status)}" for name, status in views.items())


def minority[V](views: Mapping[str, V]) -> tuple[str, ...]:
    """Return the nodes whose value differs from the majority's, or () if there is no majority."""
    for common in views.values():
        others = tuple(name for name, view in views.items() if view != common)
        if 2 * len(others) < len(views):
            return others
    return ()


def describe_views[V](views: Mapping[str, V], describe: Callable[[V], str]) -> str:
    """Describe the value that each node reports, as in "n3 sees X, n1 and n2 see Y".

    ``describe`` formats a value. Nodes that differ from the majority come first.
    """
    odd = minority(views)
    seen: dict[str, list[str]] = {}
    for name in (*odd, *(name for name in views if name not in odd)):
        seen.setdefault(describe(views[name]), []).append(name)
    return ", ".join(
        f"{' and '.join(names)} {'see' if len(names) > 1 else 'sees'} {what}"
        for what, names in seen.items()
    )


def format_voters(voters: tuple[tuple[str, ...], ...] | None) -> str:
    """Format voter sets as ``[n1 n2 n3]``, with both sets during a joint consensus."""
    return " and ".join("[" + " ".join(part) + "]" for part in voters or ()) or "no voters"


def describe_status(status: GroupStatus | None) -> str:
    """Describe a node's status as a phrase that follows its name, such as ``reports no leader``."""
    if status and status.not_ready:
        return f"is not ready, because {status.not_ready}"
    if status and status.role in {Role.PEER, Role.WAITING}:
        return "takes writes" if status.role is Role.PEER else "takes no writes"
    if status is None or status.term is None:
        return "reports no status"
    if status.role is Role.LEADER:
        role = "reports itself as leader"
    else:
        role = f"reports {status.leader} as leader" if status.leader else "reports no leader"
    voters = f", voters {format_voters(status.voters)}" if status.voters else ""
    return f"{role} (term {status.term}{voters})"


def watermarks(cluster_state: ClusterState, now: float | None = None) -> dict[str, int]:
    """Return the applied index of each Raft group's leader.

    A lagging node has caught up when it reaches these indexes. They remain valid after a leader
    change, because applied entries are committed.
    """
    marks = {}
    for group in cluster_state.groups:
        leader = cluster_state.leader(group, now)
        status = cluster_state.status(leader.node, group) if leader else None
        if status is not None and status.last_applied is not None:
            marks[group] = status.last_applied
        elif status is not None and group in cluster_state.dynamic:
            marks[group] = _NO_INDEX
    return marks


def unmarked(cluster_state: ClusterState, marks: Collection[str], node: str = "") -> list[str]:
    """Return the Raft groups that still need a target index for a node to catch up to.

    ``marks`` names the Raft groups that already have one. A dynamic Raft group, such as a queue,
    needs none while it is being created or deleted, while too many of its replicas are down, or if
    ``node`` holds none of its replicas.
    """
    return [
        group
        for group in cluster_state.groups
        if group not in marks
        and (not node or cluster_state.holds(node, group))
        and not (is_changing(cluster_state, group) or is_out_of_service(cluster_state, group))
    ]


def behind(
    cluster_state: ClusterState, marks: Mapping[str, int], nodes: Iterable[str]
) -> dict[str, str]:
    """Return the nodes that have not caught up, each with a description of its progress.

    ``marks`` holds the index that a node has to apply in each Raft group.
    """
    lagging: dict[str, str] = {}
    for name in sorted(set(nodes) - cluster_state.witnesses):
        shortfalls = []
        for group, mark in sorted(marks.items()):
            if not cluster_state.holds(name, group):
                continue
            status = cluster_state.status(name, group)
            applied = status.last_applied if status else None
            if status is None and mark == _NO_INDEX:
                shortfalls.append(f"{group} not yet reported")
            elif status and status.not_ready:
                shortfalls.append(f"not ready, because {status.not_ready}")
            elif _awaits_resync(cluster_state, name, group):
                shortfalls.append(f"{group} not yet resynchronised from the leader")
            elif mark != _NO_INDEX and (applied is None or applied < mark):
                have = "an unknown index" if applied is None else str(applied)
                shortfalls.append(f"{group} at {have} of {mark}")
        if shortfalls:
            lagging[name] = some_of(shortfalls)
    return lagging


def awaits_quorum(
    cluster_state: ClusterState,
    node: str,
    launched: Collection[str] = (),
    silent: Collection[str] = (),
) -> bool:
    """Return whether a starting node cannot become ready because too few voters are running.

    In that case, the caller must start more nodes instead of waiting for this node. ``launched``
    lists the nodes that were started but do not respond yet. They count as running while
    ``node`` does not respond either. The nodes in ``silent`` always count as running.
    """
    live = {*cluster_state.live(), *silent}
    if node not in live:
        voting = cluster_state.voting
        least = cluster_state.votes.to_lead(len(voting))
        return node in launched and len(live.union(launched) & voting) < least
    for group in cluster_state.fixed_groups:
        status = cluster_state.status(node, group)
        for voters in (status.voters if status else None) or ():
            if len(live.intersection(voters)) < cluster_state.votes.to_lead(len(voters)):
                return True
    return False


def serves_without(cluster_state: ClusterState, node: str, now: float | None = None) -> bool:
    """Return whether every fixed Raft group has a leader, or a writable peer, other than ``node``."""
    if cluster_state.leaderless:
        return all(
            any(n != node and s.role is Role.PEER for n, s in cluster_state.views(g, now).items())
            for g in cluster_state.fixed_groups
        )
    leaders = (cluster_state.leader(group, now) for group in cluster_state.fixed_groups)
    return all(leader and leader.node != node for leader in leaders)
