"""How a node's status is read and interpreted."""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass
from typing import Protocol

from raftfleet.domain.values import GroupStatus, Interval, VoteOrder
lazy from raftfleet.systems.queries import Query, Response

lazy from .access import Access

__all__ = ["Leadership", "SeenStatus", "StatusCapability"]


class StatusCapability(Protocol):
    """The optional members of an adapter that refine `System.status`."""

    dynamic_groups: bool = False
    """Whether `status` also returns Raft groups that come and go, such as one per partition or queue.

    Every node reports the Raft groups in `groups`. It reports any other Raft group only while it
    holds a replica, with all replicas as ``voters``. See docs/extending/write-an-adapter.md.
    """
    lists_topics: bool = False
    """Whether the adapter implements `topics`."""
    vote_order: VoteOrder = VoteOrder.TERM
    """How the Raft library compares votes. Some libraries allow several leaders in one term."""
    answers_alone: bool = True
    """Whether a started node responds to status requests even without a quorum."""
    asked_by_host: bool = False
    """Whether status is polled on the node's host (`Access.latest`), which requires python3 there."""
    poll_period: float = 0.0
    """The minimum seconds between two status polls of a node, if a poll is costly for the product."""
    says_when_stuck: bool = False
    """Whether `status` can report that a failover is impossible (`GroupStatus.no_failover`)."""
    reports_alarms: bool = False
    """Whether `status` returns `GroupStatus.alarms`. Without them, `no-alarms` is not tested."""
    discards: bool = False
    """Whether a node can roll back already applied entries when it follows a new leader."""
    discards_late: bool = False
    """Whether a follower can report a new leader's term first, and roll entries back afterwards."""
    drops_writes: bool = False
    """Whether a write that a node has forwarded to a failed leader is never retried.

    A drill then does not wait for its response, once that node has acknowledged later writes.
    """
    snapshots_lose_data: bool = False
    """Whether a node that catches up from a snapshot is known to be missing data afterwards."""
    reports_node_ids: bool = True
    """Whether members are always reported by their `raft_node_id`, and never by another name."""
    leadership: Leadership | None = None

    def latest_status(self, at: Access, *, timeout: float) -> SeenStatus | None:
        """Wait for the node's next status report from a polling process on the node's host.

        Implement this with `Access.latest`. The default returns None, and raftfleet then polls
        `status` from the controller instead. Raises `AccessError`.
        """
        del at, timeout
        return None

    def version(self, at: Access, *, timeout: float) -> str:
        """Return the product version that a node runs, or "" if the product does not report it.

        Raises `AccessError`.
        """
        del at, timeout
        return ""

    def cluster_id(self, at: Access, *, timeout: float) -> str:
        """Return an ID that only the nodes of one cluster share, or "" if the product has none.

        `raftfleet init` uses it to tell several clusters of a product apart. Raises `AccessError`.
        """
        del at, timeout
        return ""

    def advertised_server(self, at: Access, *, timeout: float) -> tuple[str, int] | None:
        """Return the host and port of a node to which clients are redirected after they connect.

        With the default, None, clients keep the address that they were given. Raises `AccessError`.
        """
        del at, timeout
        return None

    def member_list(self, at: Access, *, timeout: float) -> Sequence[tuple[str, str]] | None:
        """Return the ID and the address of every member, for the comparison with the inventory.

        Omit arbitrators. An empty list means that the members are unknown. With the default, None,
        the members are the voters and learners in `status`. Raises `AccessError`.
        """
        del at, timeout
        return None

    def topics(self, at: Access, *, timeout: float) -> Mapping[str, int]:
        """Return the number of replicas of each topic or queue of which a node holds one, by name.

        A drill calls this once, to learn of those that `status` omits. Each is taken to need a
        majority of its replicas. Raises `AccessError`.
        """
        del at, timeout
        return {}

    def led_topics(self, at: Access, *, timeout: float) -> Sequence[str]:
        """Return the names of the `topics` of which a node is the leader. Raises `AccessError`."""
        del at, timeout
        return ()

    def is_simulated(self, at: Access, *, timeout: float) -> bool:
        """Return whether a node runs a simulator instead of the real product. The default is False.

        Reports and metrics label simulated nodes. Implementations must not raise, even if the node
        is down.
        """
        del at, timeout
        return False


@dataclass(frozen=True, slots=True)
class SeenStatus:
    """A node's Raft status, with the time interval in which the node reported it.

    The interval runs from ``asked`` (before the request) to ``answered`` (after the response), in
    seconds on the controller's monotonic clock. If the node's host sent the request, ``host_time``
    is the same interval in seconds since that host booted.
    """

    groups: Mapping[str, GroupStatus]
    asked: float
    answered: float
    host_time: Interval | None = None


class Leadership(Protocol):
    """An optional adapter component with a single query that shows whether a node is leader.

    If the hosts are far from the controller, each host repeats this query to time elections
    precisely. Adapters that implement `System.latest_status` do not need it.
    """

    def query(self, at: Access) -> Query:
        """Build, but do not send, the query that asks a node whether it is leader.

        The query has to include the current credentials, such as an authentication token.
        """
        ...

    def groups(self, response: Response) -> Collection[str]:
        """Return the Raft groups that a node leads, given its response to `Leadership.query`.

        Raises `AccessError` if the response is an error or is malformed.
        """
        ...
