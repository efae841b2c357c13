"""Reading a node's local view from recorded responses, and rejecting invalid responses."""

import json
from collections.abc import Callable
from typing import Any
from unittest.mock import Mock

import pytest

from raftfleet.domain.values import GroupStatus, Role
from raftfleet.products.robustmq.admin import Admin
from raftfleet.products.robustmq.grpcweb import frame
from raftfleet.products.robustmq.status import (
    Leadership,
    accepted_messages,
    info_view,
    metrics_view,
    read_status,
)
from raftfleet.systems import AccessError
from raftfleet.systems.protocol import Answer, UnsentError
from raftfleet.systems.queries import Response
lazy from raftfleet.testing.recorded_access import RecordedAccess
lazy from tests.products.robustmq.adapter.conftest import MakeNode

type Ask = Callable[..., dict[str, GroupStatus]]
type Recorded = Callable[[str], Answer]

STATUS = ("grpc", "/meta.service.common.MetaServiceService/ClusterStatus")
INFO = ("http", "/api/info")
METRICS = ("http", "/metrics")
LOST = AccessError("connection reset")
OK = bytes([0x80, 0, 0, 0, 15]) + b"grpc-status:0\r\n"


def wire(status: object) -> Answer:
    """A ClusterStatus answer with this JSON in it."""
    text = status if isinstance(status, bytes) else json.dumps(status).encode()
    size, head = len(text), b""
    while size >= 0x80:
        head += bytes([size & 0x7F | 0x80])
        size >>= 7
    body = frame(b"\x0a" + head + bytes([size]) + text) + OK
    return Answer(200, {"content-type": "application/grpc-web+proto"}, body)


def admin(at: RecordedAccess) -> Admin:
    return Admin(at, "admin", "admin")


@pytest.fixture
def ask(make_node: MakeNode, fake_access: type[RecordedAccess]) -> Ask:
    """Read the status of a node whose ports answer as given."""

    def read(
        number: int, answers: dict[tuple[str, str], Answer | Exception]
    ) -> dict[str, GroupStatus]:
        at = fake_access(make_node(number), answers)
        return read_status(at, admin(at), timeout=5)

    return read


def test_status_of_the_recorded_leader(ask: Ask, recorded_answer: Recorded) -> None:
    common: dict[str, Any] = {
        "term": 1,
        "role": Role.LEADER,
        "leader": "1",
        "learners": (),
        "voters": (("1", "2", "3"),),
    }
    assert ask(1, {STATUS: recorded_answer("cluster-status-n1.json")}) == {
        "metadata_0": GroupStatus(**common, last_log=46, last_applied=46, quorum_ack_age=0.008),
        "data_0": GroupStatus(**common, last_log=15, last_applied=15, quorum_ack_age=0.002),
        "offset_0": GroupStatus(**common, last_log=7, last_applied=7, quorum_ack_age=0.006),
    }


@pytest.mark.parametrize("number", [2, 3])
def test_status_of_the_recorded_followers(ask: Ask, recorded_answer: Recorded, number: int) -> None:
    common: dict[str, Any] = {
        "term": 1,
        "role": Role.FOLLOWER,
        "leader": "1",
        "learners": (),
        "voters": (("1", "2", "3"),),
    }
    assert ask(number, {STATUS: recorded_answer(f"cluster-status-n{number}.json")}) == {
        "metadata_0": GroupStatus(**common, last_log=46, last_applied=46),
        "data_0": GroupStatus(**common, last_log=15, last_applied=15),
        "offset_0": GroupStatus(**common, last_log=7, last_applied=7),
    }


@pytest.mark.parametrize(
    ("name", "group", "expected"),
    [
        ("uninitialised", "offset_0", GroupStatus(0, Role.LEARNER, None, None, None, (), ())),
        (
            "joint",
            "metadata_0",
            GroupStatus(1, Role.LEADER, "1", 24, 24, (("1",), ("1", "2")), (), 0.004),
        ),
        (
            "learner",
            "data_0",
            GroupStatus(1, Role.LEARNER, "1", 13, 12, (("1", "2"),), ("3",)),
        ),
        (
            "leaderless",
            "metadata_0",
            GroupStatus(4, Role.FOLLOWER, None, 610, 610, (("1", "2", "3"),), ()),
        ),
    ],
)
def test_status_of_unusual_recorded_states(
    ask: Ask,
    recorded_json: Callable[[str], dict[str, object]],
    name: str,
    group: str,
    expected: GroupStatus,
) -> None:
    sample: dict[str, Any] = recorded_json(f"status-{name}.json")
    assert ask(sample["node"], {STATUS: wire(sample["status"])})[group] == expected


def test_a_recorded_candidate_names_no_leader(
    ask: Ask, recorded_json: Callable[[str], dict[str, object]]
) -> None:
    sample: dict[str, Any] = recorded_json("status-candidate.json")
    groups = ask(sample["node"], {STATUS: wire(sample["status"])}).values()
    assert [status.leader for status in groups if status.role is Role.CANDIDATE] == [None]


def one_group(**changes: object) -> dict[str, object]:
    group = {
        "running_state": {"Ok": None},
        "id": 1,
        "current_term": 3,
        "state": "Follower",
        "membership_config": {"membership": {"configs": [[10, 9, 2]], "nodes": {}}},
    }
    return {"metadata_0": group | changes}


def test_ids_are_texts_in_the_order_of_numbers(ask: Ask) -> None:
    assert ask(1, {STATUS: wire(one_group())})["metadata_0"].voters == (("2", "9", "10"),)


@pytest.mark.parametrize("changes", [{"state": "Shutdown"}, {"running_state": {"Err": "Panicked"}}])
def test_a_group_whose_core_has_ended_is_stopped(ask: Ask, changes: dict[str, object]) -> None:
    assert ask(1, {STATUS: wire(one_group(**changes))})["metadata_0"].role is Role.STOPPED


@pytest.mark.parametrize(
    ("status", "words"),
    [
        (one_group(id=2), "id 2 responded instead of the node with id 1"),
        (one_group(state="Emperor"), "'Emperor' is not a known Raft state"),
        (one_group(current_term="three"), "cannot parse"),
        (one_group(current_term=None), "cannot parse"),
        (one_group(membership_config=None), "cannot parse"),
        ({"metadata_0": {}}, "cannot parse"),
        ({}, "lists no Raft group"),
        (
            one_group(
                state="Follower",
                current_term=0,
                membership_config={"membership": {"configs": [], "nodes": {}}},
            ),
            "still loading the Raft group metadata_0",
        ),
        ([1, 2], "cannot parse"),
        (b"\xff\xfe", "not valid UTF-8"),
        (b"not json", "cannot parse"),
        (b"", "cannot parse"),
    ],
)
def test_an_invalid_response_is_an_error(ask: Ask, status: object, words: str) -> None:
    with pytest.raises(AccessError) as caught:
        ask(1, {STATUS: wire(status)})
    assert words in str(caught.value)


def test_two_messages_are_no_cluster_status(ask: Ask, recorded_answer: Recorded) -> None:
    response = recorded_answer("cluster-status-n1.json")
    with pytest.raises(AccessError, match=r"one message .* received 2"):
        ask(1, {STATUS: Answer(200, response.headers, frame() + response.body)})


def test_metrics_give_indices_and_nothing_else_when_grpc_is_silent(
    ask: Ask, recorded_answer: Recorded
) -> None:
    assert ask(1, {STATUS: LOST, METRICS: recorded_answer("metrics-n1.json")}) == {
        "data_0": GroupStatus(last_log=15, last_applied=15),
        "metadata_0": GroupStatus(last_log=151, last_applied=150),
        "offset_0": GroupStatus(last_log=7, last_applied=7),
    }


def test_the_accepted_messages_are_counted_by_topic_without_raftfleets_own() -> None:
    page = b"""# TYPE topic_messages_written counter
topic_messages_written_total{tenant="default",topic="plant/1/readings"} 12
topic_messages_written_total{tenant="shop",topic="orders"} 3
topic_messages_written_total{tenant="default",topic="raftfleet-1a2b3c-e0-mqtt-0"} 90
topic_messages_sent_total{tenant="default",topic="plant/1/readings"} 24
"""
    at = Mock(**{"request.side_effect": [Answer(200, {}, page), Answer(429, {}, b"")]})
    assert accepted_messages(at, 1) == {"plant/1/readings": 12, "shop/orders": 3}
    with pytest.raises(AccessError, match="429"):
        accepted_messages(at, 1)


def test_info_counts_for_the_node_whose_id_it_carries(recorded_answer: Recorded) -> None:
    # both were answered by node 1, whichever node was asked
    for name in ("info-n1.json", "info-n3.json"):
        view = info_view(recorded_answer(name), "1")
        assert view is not None
        assert view["metadata_0"].role is Role.LEADER
        assert view["metadata_0"].last_log == 31
        assert info_view(recorded_answer(name), "3") is None


@pytest.mark.parametrize(
    "answer",
    [
        Answer(401, {}, b'{"code":401,"data":null,"message":"Missing Authorization header"}'),
        Answer(200, {}, b'{"code":100,"data":"","error":"tcp connect error"}'),
        Answer(200, {}, b'{"code":0,"data":{"meta":{}},"error":null}'),
        Answer(200, {}, b'{"code":0,"data":{"meta":{"metadata_0":{"id":1}}},"error":null}'),
        Answer(200, {}, b""),
        Answer(503, {}, b"<html>"),
    ],
)
def test_info_without_raft_state_is_ignored(answer: Answer) -> None:
    assert info_view(answer, "1") is None


def test_info_is_queried_only_without_cluster_status(
    make_node: MakeNode, fake_access: type[RecordedAccess], recorded_answer: Recorded
) -> None:
    answers = {STATUS: Answer(404, {}, b""), INFO: recorded_answer("info-n1.json")}
    old = fake_access(make_node(1), answers)
    assert read_status(old, admin(old), timeout=5)["metadata_0"].last_log == 31
    silent = fake_access(make_node(1), {STATUS: LOST, INFO: recorded_answer("info-n1.json")})
    with pytest.raises(AccessError):
        read_status(silent, admin(silent), timeout=5)
    assert ("http", "GET", "/api/info", b"") not in silent.requests


def test_metrics_are_preferred_to_another_nodes_info(ask: Ask, recorded_answer: Recorded) -> None:
    answers = {
        STATUS: Answer(404, {}, b""),
        INFO: recorded_answer("info-n3.json"),
        METRICS: recorded_answer("metrics-n1.json"),
    }
    assert ask(3, answers)["metadata_0"] == GroupStatus(last_log=151, last_applied=150)


def test_the_error_for_a_dead_node_covers_every_source(ask: Ask) -> None:
    with pytest.raises(
        AccessError, match=r"connection to grpc refused; reading .*: connection to http"
    ):
        ask(1, {})


def test_the_http_port_of_a_stopped_node_is_not_polled(
    make_node: MakeNode, recorded_answer: Recorded
) -> None:
    responses = [recorded_answer("cluster-status-n1.json"), UnsentError("connection refused")]
    at = Mock(node=make_node(1), **{"request.side_effect": responses})
    client = admin(at)
    read_status(at, client, timeout=5)
    with pytest.raises(UnsentError):
        read_status(at, client, timeout=5)
    assert [call.args[0] for call in at.request.call_args_list] == ["grpc", "grpc"]


def test_the_fallback_uses_only_the_time_that_is_left(
    make_node: MakeNode, fake_access: type[RecordedAccess], recorded_answer: Recorded
) -> None:
    access = fake_access(make_node(1), {STATUS: LOST, METRICS: recorded_answer("metrics-n1.json")})
    read_status(access, admin(access), timeout=5)
    first, second = access.timeouts
    assert first == 5
    assert 0 < second < 5
    with pytest.raises(AccessError, match="timed out before"):
        read_status(access, admin(access), timeout=0)


@pytest.mark.parametrize(
    "answer", [Answer(500, {}, b""), Answer(200, {}, b"raft_last_log_index 7\n# EOF\n")]
)
def test_metrics_without_groups_are_no_view(ask: Ask, answer: Answer) -> None:
    with pytest.raises(AccessError):
        ask(1, {STATUS: LOST, METRICS: answer})


def test_metrics_may_lack_one_of_the_two_indices() -> None:
    body = b'raft_last_applied{machine="data_0"} 5\n'
    assert metrics_view(Answer(200, {}, body)) == {"data_0": GroupStatus(last_applied=5)}


def test_leadership_is_read_from_a_response_that_the_host_decoded_as_text(
    recorded_answer: Recorded, make_node: MakeNode, fake_access: type[RecordedAccess]
) -> None:
    def led(body: bytes) -> set[str]:
        return set(Leadership().groups(Response(body.decode("utf-8", "replace"), 200, 0, 0)))

    assert led(recorded_answer("cluster-status-n1.json").body) == {
        "metadata_0",
        "data_0",
        "offset_0",
    }
    assert led(recorded_answer("cluster-status-n2.json").body) == set()
    with pytest.raises(AccessError, match="contains no status"):
        led(OK)
    query = Leadership().query(fake_access(make_node(1), {}))
    assert (query.path, query.body.encode()) == (STATUS[1], frame())
