"""Extracts a node's role, term and log position from its responses to YAML-defined queries."""

from collections.abc import Iterable, Sequence

from raftfleet.domain.values import GroupStatus, Role
from raftfleet.systems.protocol import AccessError
lazy from raftfleet.systems.queries import Query, Response

from .client import Expressions, NodeClient, UnexpectedResponseError, response_variables
from .groups import GroupLeaders, GroupsView
from .host_names import HostNames
from .prometheus import prometheus
lazy from .denials import DeniedError
lazy from .description import Description
lazy from .latest_leader import LatestLeader
lazy from .members import Members

__all__ = ["StatusView"]


class StatusView:
    """Parses one node's responses to the status queries into its role, term and log position."""

    def __init__(
        self,
        description: Description,
        client: NodeClient,
        members: Members,
        latest: LatestLeader,
        leaders: GroupLeaders,
    ) -> None:
        self._name = description.status.name or description.name
        self._part = description.status
        self._client = client
        self._members = members
        self._latest = latest
        self._host_names = HostNames(client.at)
        self._asks = (self._part.ask, *self._part.also.values())
        self.queries: Sequence[Query] = tuple(client.query(ask) for ask in self._asks)
        node = client.at.node.identity.id
        self._lookup = {"node_id": node, "node_ids": self._find_all, "prometheus": prometheus}
        self.responses: Sequence[Response] = ()
        """The latest responses to ``queries``."""
        self._delay: int | None = None
        self._was_delayed = False
        self._groups = None
        if part := self._part.groups:
            constants = (self._lookup, client.variables)
            self._groups = GroupsView(
                part, node, constants, find=self._find, members=members, leaders=leaders
            )

    @property
    def denials(self) -> list[DeniedError | None]:
        """For each of the latest responses, an error if it denies access, and otherwise None."""
        return [*map(self._client.denial, self._asks, self.responses, strict=False)]

    def parse_responses(self, responses: Sequence[Response]) -> dict[str, GroupStatus]:
        """Return the node's role, term and log position in each Raft group, from its responses.

        Raises `AccessError` if the responses are invalid.
        """
        self.responses = responses
        result = self._evaluator(responses)
        try:
            main = self._main_status(result)
        except UnexpectedResponseError:
            # The denial of an additional query explains the error better than the expression does.
            for denial in filter(None, self.denials[1:]):
                problem = denial.message.removeprefix(f"{self._client.at.node.name}: ")
                raise AccessError(f"{problem}; {denial.hint}") from None
            raise
        if self._groups is None or main.not_ready:
            return {self._name: main}
        for name, response in zip(self._part.also, responses[1:], strict=True):
            # A missing response must not look as if the Raft groups had been deleted.
            if response.error and self._groups.needs(name):
                raise AccessError(response.error)
        return {**self._groups.parse(result), self._name: main}

    def members(self) -> list[tuple[str, str]]:
        """Return the id and the address of each member that the latest status names."""
        if not (responses := self.responses):
            return []
        part, result = self._part, self._evaluator(responses)
        lists = map(result.value, (part.voters, part.members, part.learners, part.sees))
        references = [entry for entries in lists if isinstance(entries, list) for entry in entries]
        if references and not (part.voters or part.members):  # `sees` can omit the leader
            is_leader = result.holds(part.leader)
            references += [self._lookup["node_id"] if is_leader else result.text(part.follows)]
        return [*dict(self.identify([*filter(None, references)])).items()]

    def identify(self, members: object) -> list[tuple[str, str]]:
        """Return the id and the address for a list of addresses, or a mapping of names to addresses."""
        if isinstance(members, list):
            return [(self._find(str(address)), str(address)) for address in members]
        if not isinstance(members, dict):
            raise AccessError(f"`member_list` must be a list or a mapping, not {members!r}")

        def node_id(name: str, address: str) -> str:
            candidates = (self._members.find(name), self._find(address))
            return next((each for each in candidates if each in self._members.all_ids), name)

        return [
            (node_id(str(name), str(address)), str(address)) for name, address in members.items()
        ]

    def _evaluator(self, responses: Sequence[Response]) -> Expressions:
        part = self._part
        if responses[0].error:
            raise AccessError(responses[0].error)
        more = {
            name: {} if response.error else response_variables(ask, response)
            for (name, ask), response in zip(part.also.items(), responses[1:], strict=True)
        }
        result = self._client.evaluator(part.ask, responses[0], {**self._lookup, **more})
        for name, expression in part.values.items():
            result = result.with_variable(name, expression)
        return result

    def _main_status(self, result: Expressions) -> GroupStatus:
        part, node = self._part, self._client.at.node.identity
        if called := result.text(part.called):
            self._members.learn_own_name(node.id, called)
        if not_ready := result.text(part.not_ready):
            self._latest.follows(node.id, "")
            role = Role.WAITING if part.takes_writes else None
            return GroupStatus(role=role, voters=self._assumed_voters(), not_ready=not_ready)
        is_leader, term = result.holds(part.leader), result.number(part.term)
        role = None if is_leader is None else Role.LEADER if is_leader else Role.FOLLOWER
        sees = result.value(part.sees)
        cannot_lead = result.text(part.cannot_lead) or None
        if (delay := result.number(part.delay)) is not None:  # a starting node may not report it
            self._delay = delay or None
        is_delayed = bool(self._delay and cannot_lead and not is_leader)
        self._was_delayed = not is_leader and (is_delayed or self._was_delayed)
        if part.takes_writes:
            leader, serves = "", result.holds(part.takes_writes)
            role = None if serves is None else Role.PEER if serves else Role.WAITING
        elif is_leader:
            leader, term = node.id, self._latest.leads(node.id, term)
            if self._latest.leader == node.id:
                self._note_members(result)
        else:
            latest = "" if self._latest.leader == node.id else self._latest.leader
            leader = self._find(result.text(part.follows)) if part.follows else latest
            followed = self._latest.follows(node.id, leader)
            # A delayed replica reaches a new term only after its delay.
            term = term if part.term and not self._was_delayed else followed
        if (learner := result.holds(part.learner)) is not None:
            self._members.set_voter(node.id, votes=not learner)
        if learner or (role is Role.FOLLOWER and node.id in self._members.learners):
            role = Role.LEARNER
        return GroupStatus(
            term=term,
            role=role,
            leader=leader or None,
            last_log=result.number(part.log_end),
            last_applied=result.number(part.position),
            voters=self._voters(result),
            learners=self._members.learners or None,
            history=result.text(part.history) or None,
            sees=None if sees is None else self._ids("sees", sees),
            never_seen=bool(result.holds(part.never_seen)),
            no_failover=result.text(part.no_failover) or None,
            cannot_lead=cannot_lead,
            witness=is_delayed or bool(result.holds(part.witness)),
            delay=self._delay,
        )

    def _note_members(self, result: Expressions) -> None:
        """Store the voters and learners that the leader's status response lists, if it lists any."""
        if listed := result.value(self._part.members):
            self._members.set_listed(self._ids("members", listed))
        if (listed := result.value(self._part.learners)) is not None:
            self._members.set_learners(self._ids("learners", listed))

    def _voters(self, result: Expressions) -> tuple[tuple[str, ...]] | None:
        """Return the ids of the cluster's voters, or None if they are unknown."""
        if not self._part.voters:
            return self._assumed_voters()
        listed, learners = (
            self._ids("voters", result.value(self._part.voters)),
            self._members.learners,
        )
        return (tuple(node for node in listed if node not in learners),)

    def _find(self, reference: str) -> str:
        # A bare word is not a host name if the product gives its servers names of their own.
        named = self._part.called and ":" not in reference
        return self._members.find(reference, None if named else self._host_names.resolve)

    def _find_all(self, references: Iterable[object]) -> list[str]:
        """Return the node id for each name or address in a list. Unknown entries stay unchanged."""
        return [self._find(str(reference)) for reference in references]

    def _assumed_voters(self) -> tuple[tuple[str, ...]] | None:
        """Infer the cluster's voters, for a product whose status response does not include them.

        Every inventory node counts, except learners and nodes that are missing from the leader's
        member list. Returns None if the YAML description defines `status.voters`, or no node
        counts.
        """
        members = self._members
        voters = tuple(
            node
            for node in members.all_ids
            if node not in members.learners and members.is_listed(node)
        )
        return (voters,) if voters and not self._part.voters else None

    def _ids(self, key: str, value: object) -> tuple[str, ...]:
        if not isinstance(value, list):
            raise AccessError(
                f"`status.{key}` evaluates to {value!r}, not a list of nodes: "
                "correct that expression in the YAML system description"
            )
        return tuple(sorted(set(self._find_all(value))))
