"""The keys of a description's sections that read a node's status and settings."""

from collections.abc import Mapping
from typing import Final

from raftfleet.domain.values import Chooser
from raftfleet.systems.described.keys import (
    ANSWER,
    Context,
    Keys,
    expression,
    key,
    named,
    parsed_key,
    plain_text,
    plain_texts,
    result,
    switch,
    variable,
)
from raftfleet.systems.described.queries import (
    QueryTemplate,
    preliminary_queries,
    query,
)
from raftfleet.util.record import Record

__all__ = [
    "GroupsSection",
    "ReadSection",
    "SettingsSection",
    "StateSection",
    "StatusSection",
    "StoreSection",
    "VotesSection",
]

_LEADER_KEYS: Final = ("leader", "term", "follows", "cannot_lead", "members", "discards", "groups")


class ReadSection(
    Keys,
    heading="`version`, `cluster_id`, `member_list`, `topics`, `led_topics`, `logs.translated`, `setup.missing`, `setup.definition` and `messaging.NAME.limits`",
):
    """A query that reads from a node, as defined in a YAML system description."""

    ask = key(query, required=True)
    """The query, as `{METHOD: QUERY}`. METHOD is a connection method from `ways`."""
    value = key(result, required=True)
    """An expression that extracts the result from the response."""


class GroupsSection(Keys, heading="`status.groups`"):
    """How to find Raft groups in a status response: `status.groups` in a YAML system description.

    Apart from `each`, these expressions cannot use the responses. They use `item`, the entries of
    `status.values` and the variables.
    """

    @parsed_key(required=True)
    def each(self) -> tuple[str, ...]:
        """An expression over the responses for a list of mappings, one for each Raft group of which the node holds a replica. If there are several expressions, the first one lists the Raft groups, and the others add fields to the items with the same `name`."""
        return self.section.expressions("each", self._status_names)

    name = key(expression, required=True)
    """The Raft group's name. For the drill's own queues and partitions, it must be the name that the messaging client uses."""
    when = key(expression)
    """Whether to include an item of the first list."""
    leader = key(expression, required=True)
    """Whether this node is the leader. It can be inferred from a metric that only the leader exports: `item.queue_length is defined`."""
    follows = key(expression)
    """The node's leader. The default is the node that was observed as leader in the same term."""
    term = key(expression)
    """The leader's term or epoch."""
    position = key(expression)
    """The applied log position."""
    log_end = key(expression)
    """The index of the last log entry."""
    voters = key(expression)
    """The list of replicas. The default is the nodes that report the Raft group."""
    learner = key(expression)
    """Whether the node replicates the Raft group without voting."""
    in_sync = key(expression)
    """The in-sync replicas, if a controller chooses the leader from them. One of them is then enough for a failover, a replica has caught up once it is in sync, and the term is allowed to rise without an election."""
    min_in_sync = key(expression)
    """How many in-sync replicas a write needs. The quorum guard keeps that many running. The default is 1."""
    preferred = key(expression)
    """The replica to which leadership is allowed to move without a fault."""

    def __init__(self, status: StatusSection) -> None:
        self.values: tuple[str, ...] = tuple(status.values)
        self._status_names = (*status.context.known, *ANSWER, *status.context.results)
        known = (*status.context.known, *self.values, "item", "node_id", "node_ids")
        super().__init__(status.section.section("groups", self.declared), Context(known))


class StatusSection(Keys, heading="`status`"):
    """How to read a node's role, term and log position: the `status` section of a YAML description.

    Apart from `ask`, `also`, `name`, `discards` and `groups`, the values are expressions over the
    responses.
    """

    ask = key(query, required=True)
    """A query that the node serves from its local state, even when partitioned."""
    also = key(preliminary_queries)
    """Additional named queries, whose responses are available as `NAME.json` and so on. All client programs must have the same `user`."""
    values = key(named(result))
    """Named expressions that the other expressions can use: `{mine: 'json.stores[0]'}`."""
    name = key(plain_text())
    """The name of the Raft group that this section describes, such as `controller`."""
    leader = key(result)
    """Whether the node is the leader. Required, unless `takes_writes` is set."""
    takes_writes = key(result)
    """Whether the node accepts writes. It replaces `leader` in multi-primary systems, which cannot have `term`, `follows`, `cannot_lead`, `members`, `discards` or `groups`."""
    term = key(result)
    """The leader's term, epoch or timeline. By default, leaders are numbered in the order in which they are observed."""
    position = key(result)
    """The applied log position: a number, `0x1f` or `0/3000148`."""
    log_end = key(result)
    """The index of the last log entry, if the system numbers its entries."""
    history = key(result)
    """An ID that changes whenever positions restart."""
    discards = key(switch)
    """`true` if a follower can roll back its uncommitted entries after it has reported a new term, as in MongoDB. Its `position` can then decrease once per term. Without this key, it can decrease only when `term` or `history` changes."""
    called = key(result)
    """The name that the cluster uses for the node, if it differs from the inventory name."""
    follows = key(result)
    """The name, address, or address and port of the node's leader. The default is the last observed leader."""
    voters = key(result)
    """The list of voters. The default is all nodes except learners."""
    members = key(result)
    """The list of voters, if only the leader reports it. It is ignored while it has an entry that matches no node."""
    learner = key(result)
    """Whether the node replicates the data without voting."""
    learners = key(result)
    """The list of non-voting members, if only the leader reports it."""
    witness = key(result)
    """Whether the node votes without storing data. Drills do not write to it, read from it or wait for it to catch up."""
    sees = key(result)
    """The nodes that this node considers failover candidates. No fault is injected until the list contains all running followers."""
    never_seen = key(result)
    """Whether this node's settings keep it out of `sees`, so that drills do not wait for it to appear there."""
    no_failover = key(result)
    """The reason why no failover would happen: `'paused' if json.pause else none`. Drills then inject no fault, unless another node reports no such reason."""
    cannot_lead = key(result)
    """The reason why this node cannot become leader. If no follower can, no fault is injected into the leader."""
    delay = key(result)
    """The seconds by which a replica is configured to apply its log late. With `cannot_lead`, it is treated like a `witness`, and the verdict reports its data as not verified."""
    not_ready = key(result)
    """The reason why a running node takes no part in the cluster: `'it is sealed' if json.sealed else none`. Such a node is not up, and does not count for the quorum."""

    @parsed_key()
    def groups(self) -> GroupsSection | None:
        """The node's other Raft groups, such as queues, partitions or shards."""
        return GroupsSection(self) if "groups" in self.section else None

    def _prepare(self) -> None:
        section = self.section
        if "takes_writes" not in section:
            section.need("leader")
        for name in _LEADER_KEYS if "takes_writes" in section else ():
            if name in section:
                raise section.error(
                    name,
                    "cannot be used together with `takes_writes`",
                    "`takes_writes` is for products without a leader: remove one of the two keys",
                )
        names = (*self.also, *section.names("values"), "node_id", "node_ids", "prometheus")
        self.context = self.context.adding(results=names)


class StoreSection(Record, frozen=True):
    """How to find the external service that elects the leader: `votes.store` in a YAML description.

    ``ask`` is the query to send to a node. ``systems`` maps each possible product, such as etcd, to
    an expression that extracts its addresses from the response.
    """

    ask: QueryTemplate
    systems: Mapping[str, str]


class VotesSection(Keys, heading="`votes`"):
    """The quorum rules for elections and writes: `votes` in a YAML system description."""

    @parsed_key()
    def chosen_by(self) -> Chooser:
        """How the leader is elected: by a majority of the `nodes` (default), through a DCS such as etcd (`store`), or by `watchers` such as Sentinels. With `store` or `watchers`, a single node can be leader and two nodes form a cluster."""
        return Chooser(self.section.word("chosen_by", tuple(Chooser), Chooser.NODES))

    replicas = key(expression)
    """How many other nodes must have a write before it is acknowledged. The default is a majority of the cluster."""
    max_lag = key(expression)
    """How far a node can lag behind the leader's `position` and still be promoted."""
    hosts = key(variable)
    """The variable with the addresses of the `watchers`. If it is empty, they run on the nodes' hosts. `lose-store` and `store-outage` partition nodes from them."""

    @parsed_key()
    def store(self) -> StoreSection | None:
        """How `raftfleet init` finds the coordinator: a query (`ask`), and for each possible `raft_system` an expression that returns its addresses."""
        if "store" not in self.section:
            return None
        store = Keys(self.section.names("store"), self.context)
        systems = {name: result(store, name) for name in store.section if name != "ask"}
        return StoreSection(query(store, "ask"), systems)

    embedded = key(expression)
    """The number of voters of a DCS that runs inside the nodes' processes, or 0. A leader then needs a majority of them. Voters other than the nodes are assumed to stay available."""
    stopped_leave = key(switch)
    """`true` if a node that stops gracefully leaves the set of voters. `quorum-loss` then kills nodes instead of stopping them."""
    failsafe = key(expression)
    """An expression that is true if the leader must keep accepting writes during a DCS outage while it reaches all other nodes. A demotion then fails the drill."""
    arbitrators = key(expression)
    """The number of voting members that have no API and are not in the inventory."""


class SettingsSection(Keys, heading="`settings`"):
    """How to read a running node's configuration: the `settings` section of a YAML description.

    Every other key is one of the description's variables, with an expression for its value:
    `kv_timeout: json.timeout / 1000`. A value in the inventory takes precedence, and drills report
    it if the cluster runs with a different value. If an expression fails, drills warn about that
    variable and still use the others.
    """

    sets_variables = True

    ask = key(query, required=True)
    """The query, as `{METHOD: QUERY}`. METHOD is a connection method from `ways`."""
    also = key(preliminary_queries)
    """Additional named queries, as in `status`."""
    required = key(plain_texts)
    """The variables whose defaults must not be assumed, such as those that `votes` and `may_lose` use. A drill is inconclusive if no node reports one of them and the inventory does not set it."""

    def _prepare(self) -> None:
        self.context = self.context.adding(results=self.also)
        self.variables = {
            name: result(self, name) for name in self.context.variables if name in self.section
        }
        if unread := [name for name in self.required if name not in self.variables]:
            raise self.section.error(
                "required",
                f"lists {unread[0]}, which has no expression under `settings`",
                "add the expression that reads the variable, or remove it from the list",
            )


def _fact(keys: Keys, name: str) -> object:
    return keys.section.given.get(name)


class StateSection(Keys, heading="`state`"):
    """The facts that describe the cluster state. The audit parses their definitions."""

    health = key(_fact)
    """The fact with the error from the node's own health check, or an empty string."""
    objects = key(_fact)
    """The fact that lists the user's objects."""
    replica_data = key(_fact)
    """The fact with the node's positions, counts and digests, for the [comparison of replicas](../concepts/cluster-state.md#the-comparison-of-replicas)."""
