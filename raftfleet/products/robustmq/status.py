"""Reads a RobustMQ node's local view of its Raft groups.

There are three sources, in order of preference. `ClusterStatus` over gRPC-web always returns the
node's local view. `/api/info` returns the view of the first reachable node in `meta_addrs`, so it
is used only if its `id` matches the queried node. `/metrics` is also local, but contains only log
indices and is updated once per second.
"""

import json
import re
import time
from collections.abc import Mapping
from functools import lru_cache

import msgspec

from raftfleet.domain.values import GroupStatus, Role
from raftfleet.systems.protocol import Access, AccessError, Answer, CounterName, UnsentError
from raftfleet.systems.queries import HttpQuery, Response
from raftfleet.util.waiting import sleep

from .grpcweb import HEADERS, SERVICE, NotGrpcError, frame, messages, string_field
from .settings import settings_of
lazy from .admin import Admin

__all__ = [
    "Leadership",
    "accepted_messages",
    "cluster_status",
    "info_view",
    "metrics_view",
    "read_health",
    "read_status",
]

_CLUSTER_STATUS = f"{SERVICE}ClusterStatus"
_ROLES = {
    "Leader": Role.LEADER,
    "Follower": Role.FOLLOWER,
    "Candidate": Role.CANDIDATE,
    "Learner": Role.LEARNER,
    "Shutdown": Role.STOPPED,
}
_INDEX = re.compile(
    r'^raft_(last_log_index|last_applied)\{machine="([^"]+)"[^}]*\} (\d+)', re.MULTILINE
)
_WRITTEN = re.compile(
    r'(?m)^topic_messages_written_total\{tenant="(.*?)",topic="(?!raftfleet-)(.*)"\} (\d+)$'
)
_BYTES_PER_SECOND = 1_000_000
"""The page `/metrics` has series for each connection, so a long page is read less often."""


class _LogId(msgspec.Struct, frozen=True):
    index: int


class _Membership(msgspec.Struct, frozen=True):
    configs: tuple[tuple[int, ...], ...]
    nodes: dict[str, msgspec.Raw] = {}


class _MembershipConfig(msgspec.Struct, frozen=True):
    membership: _Membership


class _RaftMetrics(msgspec.Struct, frozen=True):
    """The fields of openraft's RaftMetrics that raftfleet reads."""

    id: int
    current_term: int
    state: str
    membership_config: _MembershipConfig
    last_log_index: int | None = None
    last_applied: _LogId | None = None
    current_leader: int | None = None
    millis_since_quorum_ack: int | None = None
    running_state: dict[str, object] = {}


class _InfoData(msgspec.Struct, frozen=True):
    meta: dict[str, _RaftMetrics] = {}


class _Info(msgspec.Struct, frozen=True):
    code: int
    data: _InfoData


_METRICS = msgspec.json.Decoder(dict[str, _RaftMetrics])
_INFO = msgspec.json.Decoder(_Info)


def read_status(at: Access, admin: Admin, *, timeout: float) -> dict[str, GroupStatus]:
    """Return a node's status for each Raft group, from gRPC-web or else from its HTTP endpoints.

    Raises `AccessError` with the error from each endpoint if none responds within ``timeout``
    seconds. Raises `AuthenticationError` if the admin API rejects the password.
    """
    until = time.monotonic() + timeout
    try:
        status = cluster_status(at, timeout=timeout)
    except AccessError as error:
        # The node is down. Polls of its HTTP port could occupy that port, which is an ephemeral one.
        if isinstance(error, UnsentError) and admin.has_grpc_status:
            raise
        first = error
    else:
        admin.has_grpc_status = True
        return status
    try:
        return _without_cluster_status(at, admin, first, until)
    except AccessError as error:
        raise AccessError(
            f"{first}; reading the status from the node's HTTP port instead failed too: {error}"
        ) from None


def _without_cluster_status(
    at: Access, admin: Admin, first: AccessError, until: float
) -> dict[str, GroupStatus]:
    """Read a node's status from `/api/info` or `/metrics` after the gRPC-web request has failed.

    `/api/info` is used only if the node does not support gRPC-web at all, because that endpoint
    makes the node send requests to its peers.
    """
    if isinstance(first, NotGrpcError):
        response = admin.ask("GET", "/api/info", timeout=_left(until))
        view = info_view(response, at.node.identity.id)
        if view is not None:
            return view
    view = metrics_view(at.request("http", "GET", "/metrics", timeout=_left(until)))
    if not view:
        raise AccessError(
            "cannot read the node's status: /metrics lists no Raft group; the node may still be starting"
        )
    return view


def _left(until: float) -> float:
    left = until - time.monotonic()
    if left <= 0:
        raise AccessError("timed out before the request could be sent")
    return left


def cluster_status(at: Access, *, timeout: float) -> dict[str, GroupStatus]:
    """Return the node's status for each Raft group, from the gRPC method ClusterStatus.

    Raises `AccessError` if the response is invalid, is empty or describes another node.
    """
    return dict(_status_in(_status_message(at, timeout), at.node.identity.id))


def read_health(at: Access, timeout: float) -> str:
    """Read the fatal errors of the node's Raft groups with the call `ClusterStatus` on the gRPC port."""
    groups = _decoded(string_field(_status_message(at, timeout), 1))
    return "; ".join(
        f"the Raft group {name} has stopped: {json.dumps(metrics.running_state['Err'])}"
        for name, metrics in sorted(groups.items())
        if "Err" in metrics.running_state
    )


def _status_message(at: Access, timeout: float) -> bytes:
    response = at.request(
        "grpc", "POST", _CLUSTER_STATUS, timeout=timeout, body=frame(), headers=HEADERS
    )
    payloads = messages(response)
    if len(payloads) != 1:
        raise AccessError(
            f"the node's status response is malformed: expected one message from ClusterStatus, but received {len(payloads)}"
        )
    return payloads[0]


class Leadership:
    """Finds out with a single ClusterStatus request which Raft groups a RobustMQ node leads."""

    def __init__(self) -> None:
        self._queries: dict[Access, HttpQuery] = {}

    def query(self, at: Access) -> HttpQuery:
        """Return the ClusterStatus request for a node."""
        if at not in self._queries:
            port = next(port for _, port in settings_of(at.node).ports() if port.name == "grpc")
            body, headers = frame().decode(), tuple(HEADERS.items())
            self._queries[at] = HttpQuery(port.number, _CLUSTER_STATUS, "POST", body, headers)
        return self._queries[at]

    def groups(self, response: Response) -> list[str]:
        """Return the Raft groups that the node leads according to its ClusterStatus response."""
        # The host returns the response as text, in which only the JSON inside the frame is intact.
        start = max(0, response.text.find('{"'))
        try:
            _, end = json.JSONDecoder().raw_decode(response.text, start)
        except ValueError, RecursionError:
            raise AccessError(
                "the node's response to ClusterStatus, RobustMQ's status request, contains no status"
            ) from None
        groups = _decoded(response.text[start:end])
        return [name for name, metrics in groups.items() if _status(metrics).role is Role.LEADER]


@lru_cache(maxsize=32)  # most polls return the same response as the previous poll
def _status_in(message: bytes, node_id: str) -> Mapping[str, GroupStatus]:
    groups = _decoded(string_field(message, 1))
    if not groups:
        raise AccessError(
            "the node's response to ClusterStatus lists no Raft group; the node may still be starting"
        )
    return _status_of_node(groups, node_id)


def _decoded(text: str) -> dict[str, _RaftMetrics]:
    try:
        return _METRICS.decode(text)
    except (msgspec.MsgspecError, RecursionError) as error:
        raise AccessError(
            f"cannot parse ClusterStatus, the node's status response ({error}): {text[:80]!r}"
        ) from None


def _status_of_node(groups: dict[str, _RaftMetrics], node_id: str) -> dict[str, GroupStatus]:
    other_ids = {str(metrics.id) for metrics in groups.values()} - {node_id}
    if other_ids:
        raise AccessError(
            f"the node with id {' and '.join(sorted(other_ids))} responded instead of the node with id {node_id}: "
            "check the node's id, address and port in the inventory"
        )
    for name, metrics in groups.items():
        # This is openraft's placeholder until it has loaded its state. An emptied node is a learner.
        if metrics.state == "Follower" and not metrics.membership_config.membership.configs:
            raise AccessError(f"the node is still loading the Raft group {name}")
    return {name: _status(metrics) for name, metrics in sorted(groups.items())}


def _status(metrics: _RaftMetrics) -> GroupStatus:
    role = _ROLES.get(metrics.state)
    if role is None:
        raise AccessError(
            f"the node's status is invalid: {metrics.state!r} is not a known Raft state, such as Leader or Follower"
        )
    if "Err" in metrics.running_state:
        role = Role.STOPPED
    membership = metrics.membership_config.membership
    voters, learners = _members(membership.configs, tuple(membership.nodes))
    ack = metrics.millis_since_quorum_ack
    return GroupStatus(
        term=metrics.current_term,
        role=role,
        leader=None if metrics.current_leader is None else str(metrics.current_leader),
        last_log=metrics.last_log_index,
        last_applied=metrics.last_applied.index if metrics.last_applied else None,
        voters=voters,
        learners=learners,
        quorum_ack_age=None if ack is None else ack / 1000,
    )


@lru_cache(maxsize=32)
def _members(
    configs: tuple[tuple[int, ...], ...], nodes: tuple[str, ...]
) -> tuple[tuple[tuple[str, ...], ...], tuple[str, ...]]:
    """Return the voter sets (two during joint consensus) and the learners of an openraft membership."""
    voters = tuple(tuple(map(str, sorted(config))) for config in configs)
    learners = set(nodes).difference(*voters)
    return voters, tuple(sorted(learners, key=lambda node_id: (len(node_id), node_id)))


def info_view(response: Answer, node_id: str) -> dict[str, GroupStatus] | None:
    """Return the Raft status of node ``node_id`` from an `/api/info` response.

    Returns None if the response is an error or describes another node, which this endpoint can do.
    """
    if response.status != 200:
        return None
    try:
        groups = _INFO.decode(response.body).data.meta
        return _status_of_node(groups, node_id) if groups else None
    except msgspec.MsgspecError, AccessError, RecursionError:
        return None


def _page(response: Answer) -> str:
    if response.status != 200:
        raise AccessError(
            f"the node's page /metrics returned HTTP status {response.status} instead of its Raft metrics"
        )
    return response.body.decode("utf-8", "replace")


def accepted_messages(at: Access, timeout: float) -> dict[CounterName, int]:
    """Return the node's count of the accepted MQTT messages of each topic, except raftfleet's."""
    page = _page(at.request("http", "GET", "/metrics", timeout=timeout))
    sleep(min(len(page) / _BYTES_PER_SECOND, timeout))
    return {
        topic if tenant == "default" else f"{tenant}/{topic}": int(count)
        for tenant, topic, count in _WRITTEN.findall(page)
    }


def metrics_view(response: Answer) -> dict[str, GroupStatus]:
    """Return each Raft group's log indexes from a `/metrics` response.

    The values are up to a second old, and include neither term nor role.
    """
    indices: dict[str, dict[str, int]] = {}
    for name, group, number in _INDEX.findall(_page(response)):
        indices.setdefault(group, {})[name] = int(number)
    return {
        group: GroupStatus(
            last_log=values.get("last_log_index"), last_applied=values.get("last_applied")
        )
        for group, values in sorted(indices.items())
    }
