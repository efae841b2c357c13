"""The quorum guard: whether nodes may be stopped or removed, so that the others go on."""

from __future__ import annotations

from typing import TYPE_CHECKING

from raftfleet.errors import TaskError
from raftfleet.journal import no_successor
from raftfleet.journal.picture import Standing
from raftfleet.journal.values import majority

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Sequence

    from raftfleet.journal import Picture
    from raftfleet.journal.values import Votes

__all__ = ["LAG", "check_strike", "is_too_soon", "lacks_quorum", "may_remove", "may_stop"]

LAG = 100
"""A node that is more entries behind its leader does not count towards a quorum.

A node that lags cannot acknowledge new entries before it has caught up, so a quorum that needs it
cannot write. A smaller lag may not be real: the known indices of two nodes can be 0.2 s apart
(rising indices are recorded five times a second), and even at 500 writes a second that is less than
this number. At the 10 writes a second of a drill, a node with this lag has missed ten seconds.
"""


def check_strike(picture: Picture, nodes: Sequence[str]) -> None:
    """Raise `TaskError` if the others would have no quorum without these nodes, or no leader."""
    who = ", ".join(nodes)
    if reason := may_stop(picture, *nodes):
        if all(picture.standing(node) is Standing.UNKNOWN for node in picture.nodes):
            raise TaskError(
                f"{who} must not be stopped now: no node answers, so nobody knows what would be left",
                hint="raftfleet status shows whether they do again; hosts that are busy answer late",
            )
        missing = len(picture.live()) < len(picture.nodes)
        mends = "start what is down first" if missing else "add a node that votes"
        raise TaskError(
            f"stopping {who} would cost the quorum: {reason}",
            hint=f"{mends}, or say allow_quorum_loss: true in drill:",
        )
    if reason := no_successor(picture, *nodes):
        raise TaskError(
            f"{who} would not be replaced: {reason}",
            hint="mend that first, or say allow_quorum_loss: true in drill:",
        )


def is_too_soon(picture: Picture, nodes: Sequence[str]) -> bool:
    """Whether these nodes must not be stopped yet, although enough others run and are not cut off."""
    away = {*nodes, *picture.isolated, *picture.standing_in(Standing.DOWN, Standing.STOPPING)}
    enough = picture.votes.to_go_on(len(picture.nodes))
    staying = picture.nodes.keys() - away
    if len(staying) < enough:
        return False
    if may_stop(picture, *nodes):
        return True
    # One that is not barred from leading only lags, or has yet to be made the synchronous replica.
    barred = {
        name
        for name, node in picture.nodes.items()
        if any(sight.status.cannot_lead for sight in node.groups.values())
    }
    return bool(staying - barred) and no_successor(picture, *nodes) is not None


def may_stop(picture: Picture, *nodes: str, now: float | None = None) -> str | None:
    """Return why these nodes must not be stopped now, or None when they may.

    In every group, the remaining nodes that answer and have caught up must be a majority of each
    observed voter set, including both sets of a joint membership change. Where others choose the leader,
    they must be as many as a write needs. Unknown nodes and nodes
    that are stopping count as down, and so do those that are paused or cut off. A node that is already
    down may be stopped again.
    """
    if all(picture.standing(node, now) is Standing.DOWN for node in nodes):
        return None
    if not picture.groups:
        return "no node has shown any group yet"
    staying = set(picture.live(now)).difference(nodes, picture.isolated)
    for group in picture.groups:
        sets = picture.voters(group, now)
        if not sets:
            return f"the voters of {group} are not known"
        behind = _behind(picture, group, now)
        for voters in sets:
            left = sorted(staying.intersection(voters).difference(behind))
            if len(left) < picture.votes.to_go_on(len(voters)):
                return (
                    f"{group} would keep {_nodes(left)} of its {_needs(picture.votes, voters)}"
                    f"{_lags(behind, staying.intersection(voters))}"
                )
    return None


def may_remove(picture: Picture, node: str, now: float | None = None) -> str | None:
    """Return why this node must not be removed from the cluster now, or None when it may.

    In every group, a majority of the voters that remain must answer and have caught up.
    """
    if not picture.groups:
        return "no node has shown any group yet"
    live = set(picture.live(now))
    for group in picture.groups:
        sets = picture.voters(group, now)
        if not sets:
            return f"the voters of {group} are not known"
        if len(sets) > 1:
            return f"the voters of {group} are being changed already"
        remaining = [name for name in sets[0] if name != node]
        behind = _behind(picture, group, now)
        able = sorted(live.intersection(remaining).difference(behind))
        if len(able) < majority(len(remaining)):
            return (
                f"{group} would have {_nodes(able)} of its remaining voters "
                f"{', '.join(remaining) or 'none'}, and {majority(len(remaining))} make a quorum"
                f"{_lags(behind, live.intersection(remaining))}"
            )
    return None


def lacks_quorum(picture: Picture, node: str, launched: Collection[str] = ()) -> bool:
    """Whether a node waits for others: it has a list of voters, and too few of them run.

    After a shutdown of all nodes, the first one waits for the second, so the second must be started
    before the first is up. ``launched`` are the nodes that were started and are not up, for systems
    whose nodes do not answer without a quorum.
    """
    live = set(picture.live())
    if node not in live:
        least = picture.votes.to_lead(len(picture.nodes))
        return node in launched and len(live.union(launched)) < least
    for group in picture.groups:
        status = picture.status(node, group)
        for voters in (status.voters if status else None) or ():
            if len(live.intersection(voters)) < picture.votes.to_lead(len(voters)):
                return True
    return False


def _behind(picture: Picture, group: str, now: float | None) -> dict[str, int | None]:
    """Return the answering nodes that lag, with how many entries; None for an unknown log.

    Measured against the leader, or without one the longest log shown. Where no node shows its log
    (some systems do not report it) no lag is found.
    """
    logs = {name: status.last_log for name, status in picture.views(group, now).items()}
    leader = picture.leader(group, now)
    mark = logs.get(leader.node) if leader else None
    if mark is None:
        mark = max((log for log in logs.values() if log is not None), default=None)
    if mark is None:
        return {}
    lags = {name: None if log is None else mark - log for name, log in logs.items()}
    return {name: lag for name, lag in lags.items() if lag is None or lag > LAG}


def _needs(votes: Votes, voters: Sequence[str]) -> str:
    """Say who they are, and how many of them have to stay."""
    names, least = ", ".join(voters), votes.to_go_on(len(voters))
    if not votes.elsewhere:
        return f"voters {names}, and {least} make a quorum"
    replicas = f" and {least - 1} that a write waits for" if least > 1 else ""
    return f"nodes {names}, and it needs a leader{replicas}"


def _lags(behind: dict[str, int | None], staying: Iterable[str]) -> str:
    said = [
        f"{name} is {'an unknown number of' if behind[name] is None else behind[name]} entries behind"
        for name in sorted(behind.keys() & set(staying))
    ]
    return f" ({', '.join(said)})" if said else ""


def _nodes(names: list[str]) -> str:
    return f"{len(names)} ({', '.join(names)})" if names else "none"
