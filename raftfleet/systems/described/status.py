"""Converts the responses to a description's status queries into a node's local view."""

from __future__ import annotations

from typing import TYPE_CHECKING

from raftfleet.journal.values import GroupStatus, Role
from raftfleet.systems.protocol import AccessError

from .conversation import heard

if TYPE_CHECKING:
    from collections.abc import Sequence

    from raftfleet.systems.queries import Query, Response

    from .conversation import Conversation, Expressions
    from .description import Description
    from .latest_leader import LatestLeader
    from .members import Members

__all__ = ["StatusView"]


class StatusView:
    """Parses one node's status responses. ``queries`` are the fixed queries to send to the node."""

    def __init__(
        self, description: Description, talk: Conversation, members: Members, latest: LatestLeader
    ) -> None:
        self._part = description.status
        self._talk = talk
        self._members = members
        self._latest = latest
        self._asks = (self._part.ask, *self._part.also.values())
        self.questions: Sequence[Query] = tuple(talk.question(ask) for ask in self._asks)

    def understand(self, said: Sequence[Response]) -> GroupStatus:
        """Return the status in the responses to ``queries``. Raises `AccessError` if they are invalid."""
        part, node = self._part, self._talk.at.node.identity
        if said[0].error:
            raise AccessError(said[0].error)
        more = {
            name: {} if one.error else heard(ask, one)
            for (name, ask), one in zip(part.also.items(), said[1:], strict=True)
        }
        see = self._talk.understood(part.ask, said[0], more)
        for name, expression in part.values.items():
            see = see.knowing(name, expression)
        if called := see.text(part.called):
            self._members.learn(node.id, called)
        leads, term = see.holds(part.leader), see.number(part.term)
        role = None if leads is None else Role.LEADER if leads else Role.FOLLOWER
        sees = see.value(part.sees)
        if part.takes_writes:
            leader, serves = "", see.holds(part.takes_writes)
            role = None if serves is None else Role.PEER if serves else Role.WAITING
        elif leads:
            leader, term = node.id, self._latest.leads(node.id, term)
        else:
            latest = "" if self._latest.leader == node.id else self._latest.leader
            leader = self._members.find(see.text(part.follows)) if part.follows else latest
            followed = self._latest.follows(node.id, leader)
            term = term if part.term else followed
        if (learner := see.holds(part.learner)) is not None:
            self._members.has_vote(node.id, votes=not learner)
        if learner:
            role = Role.LEARNER
        return GroupStatus(
            term=term,
            role=role,
            leader=leader or None,
            last_log=see.number(part.log_end),
            last_applied=see.number(part.position),
            voters=self._voters(see),
            learners=self._members.learners or None,
            history=see.text(part.history) or None,
            sees=None if sees is None else self._ids("sees", sees),
            no_failover=see.text(part.no_failover) or None,
            cannot_lead=see.text(part.cannot_lead) or None,
        )

    def _voters(self, see: Expressions) -> tuple[tuple[str, ...]] | None:
        """Return the voters that the node reports, or else all inventory nodes except learners."""
        if not self._part.voters:
            learners = self._members.learners
            voters = tuple(one for one in self._members.everybody if one not in learners)
            return (voters,) if voters else None
        return (self._ids("voters", see.value(self._part.voters)),)

    def _ids(self, key: str, named: object) -> tuple[str, ...]:
        """Resolve the list of nodes that the expression `status.<key>` returned to node ids."""
        if not isinstance(named, list):
            raise AccessError(f"status.{key} gives {named!r}, not a list of nodes")
        return tuple(sorted({self._members.find(str(one)) for one in named}))
