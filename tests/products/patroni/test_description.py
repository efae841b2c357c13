"""The Patroni description, tested against responses from Patroni 3.0 and PostgreSQL 15."""

import json
import re

import pytest

from raftfleet.cluster.node_logs.log_language import read_log_translation
from raftfleet.domain.log_rules import LogVerdict
from raftfleet.errors import AuthenticationError
from raftfleet.systems import system_named
from raftfleet.systems.protocol import AccessError
from raftfleet.systems.queries import HttpQuery, Query
from tests.systems.described.examples import node, saying

SPOKE = 1_797_780_900
"""When the leader last spoke with the store."""


@pytest.mark.parametrize(
    ("since", "status", "sees"),
    [
        ("0", 200, None),
        ("99999999999", 200, ()),
        (str(SPOKE), 200, ()),
        (str(SPOKE - 1), 200, None),
        ("ERROR:  permission denied for function pg_read_file", 200, None),
        ("99999999999", 503, None),
    ],
    ids=["asynchronous", "no standby", "unconfirmed", "confirmed", "not allowed", "a replica"],
)
def test_a_leader_lists_no_candidates_until_its_standby_is_confirmed(
    since: str, status: int, sees: tuple[str, ...] | None
) -> None:
    patroni = system_named("patroni")
    patroni.check([node("n1"), node("n2")])
    own = {"role": "master", "state": "running", "timeline": 2, "dcs_last_seen": SPOKE}

    def answer(question: Query) -> str:
        return json.dumps(own) if isinstance(question, HttpQuery) else since

    at = saying(node("n1"), answer, status)
    assert patroni.status(at, timeout=1)["patroni"].sees == sees


@pytest.mark.parametrize(
    ("response", "no_failover", "cannot_lead"),
    [
        ({}, None, None),
        ({"pause": True}, "paused, until `patronictl resume`", None),
        ({"tags": {"nofailover": True}}, None, "tagged nofailover"),
        ({"tags": {"clonefrom": True}}, None, None),
        ({"tags": {"failover_priority": 0}}, None, "tagged failover_priority 0"),
        ({"tags": {"failover_priority": 0, "nofailover": False}}, None, None),
        ({"watchdog_failed": True}, None, "its watchdog does not work"),
    ],
)
def test_a_replica_reports_what_prevents_a_failover(
    response: dict[str, object], no_failover: str | None, cannot_lead: str | None
) -> None:
    patroni = system_named("patroni")
    patroni.check([node("n1"), node("n2")])
    own = {"role": "replica", "state": "running", "timeline": 2, **response}
    at = saying(
        node("n2"), lambda asked: json.dumps(own) if isinstance(asked, HttpQuery) else "0", 503
    )
    seen = patroni.status(at, timeout=1)["patroni"]
    assert (seen.no_failover, seen.cannot_lead) == (no_failover, cannot_lead)


def test_the_dcs_is_discovered() -> None:
    patroni = system_named("patroni")
    answer = "etcd3 10.0.0.8:2379\netcd3 10.0.0.9:2379\netcd3 10.0.0.8:2379\n"
    assert patroni.chosen_on(saying(node("n1"), answer), timeout=1) == {
        "etcd": ("10.0.0.8", "10.0.0.9")
    }
    consul = saying(node("n1"), "consul localhost:8500\n")
    assert patroni.chosen_on(consul, timeout=1) == {"consul": ("localhost",)}
    assert {"etcd", "consul", "zookeeper"} == {*patroni.choosers}


@pytest.mark.parametrize(
    "line",
    [
        "Error communicating with DCS",
        "Failed to get list of machines from http://10.77.59.13:2379/v3: MaxRetryError()",
        "Request to server http://10.77.59.11:2379 failed: ReadTimeoutError()",
        "POST /v3/kv/put request failed",
        "watchprefix failed: ProtocolError()",
    ],
)
def test_log_lines_during_a_dcs_outage_match_a_rule(line: str) -> None:
    logs = system_named("patroni").logs
    assert logs
    judged = {rule.judge for rule in logs.rules() if re.search(rule.message, line)}
    assert judged == {LogVerdict.BENIGN}


@pytest.mark.parametrize(
    ("config", "expected"),
    [({}, False), ({"failsafe_mode": False}, False), ({"failsafe_mode": True}, True)],
)
def test_failsafe_mode_is_read_from_the_dynamic_configuration(
    config: dict[str, bool], *, expected: bool
) -> None:
    patroni = system_named("patroni")
    patroni.check([node("n1"), node("n2")])

    def answer(question: Query) -> str:
        return json.dumps(config) if isinstance(question, HttpQuery) else ""

    settings = patroni.own_settings(saying(node("n1"), answer, 200), timeout=1)
    assert settings["patroni_failsafe_mode"] is expected
    assert patroni.votes(node("n1", **settings)).failsafe is expected


@pytest.mark.parametrize(
    ("answers", "nofailover", "expected"),
    [
        (["-3600", "FATAL"], True, (3600, True)),
        (["-3600"], False, (3600, False)),
        (["-3600", "0"], True, (None, False)),
    ],
)
def test_only_a_delayed_replica_that_cannot_be_promoted_is_not_awaited(
    answers, nofailover, expected
) -> None:
    patroni, responses = system_named("patroni"), iter(answers)
    patroni.check([node("n1"), node("n2")])
    page = json.dumps({"role": "replica", "timeline": 1, "tags": {"nofailover": nofailover}})
    at = saying(
        node("n1"), lambda query: page if isinstance(query, HttpQuery) else next(responses), 503
    )
    *_, status = (patroni.status(at, timeout=1)["patroni"] for _ in answers)
    assert (status.delay, status.witness) == expected


def test_a_delayed_replica_that_runs_out_of_wal_is_awaited_and_keeps_its_term() -> None:
    patroni, responses = system_named("patroni"), iter(["-3600", "0"])
    patroni.check([node("n1"), node("n2")])
    leader = json.dumps({"role": "primary", "state": "running", "timeline": 2, "dcs_last_seen": 1})
    primary = saying(node("n2"), lambda q: leader if isinstance(q, HttpQuery) else "0", 200)
    patroni.status(primary, timeout=1)
    page = json.dumps({"role": "replica", "timeline": 1, "tags": {"nofailover": True}})
    at = saying(
        node("n1"), lambda query: page if isinstance(query, HttpQuery) else next(responses), 503
    )
    statuses = [patroni.status(at, timeout=1)["patroni"] for _ in range(2)]
    assert [(status.witness, status.term) for status in statuses] == [(True, 2), (False, 2)]


@pytest.mark.parametrize(
    ("answers", "expected"),
    [
        (["language: language sql", AccessError("down")], ""),
        (["language: language sql", "language: Sprache sql"], "lc_messages"),
        (["FEHLER:  42501: keine Berechtigung", AccessError("down")], None),
    ],
)
def test_the_log_is_english_only_if_a_server_shows_it(answers, expected) -> None:
    patroni = system_named("patroni")
    patroni.check([node("n1"), node("n2")])
    accesses = {f"n{n}": saying(node(f"n{n}"), answer) for n, answer in enumerate(answers, 1)}
    assert read_log_translation(patroni, accesses) == expected


@pytest.mark.parametrize(
    "prefix", ['psql: error: connection to server on socket "/run/x" failed: ', "psql: error: "]
)
@pytest.mark.parametrize(
    ("message", "expected"),
    [
        ('FATAL:  role "root" does not exist', AuthenticationError),
        ("FATAL:  Rolle »root« existiert nicht", AuthenticationError),
        ('致命错误:  角色 "root" 不存在', AuthenticationError),
        ("FATAL:  das Datenbanksystem startet", AccessError),
        ('No such file or directory Is the server running on socket "/run/x"?', AccessError),
    ],
)
def test_a_refused_login_is_recognised_in_translation(prefix, message, expected) -> None:
    patroni = system_named("patroni")
    patroni.check([node("n1"), node("n2")])
    at = saying(node("n1"), AccessError(prefix + message))
    with pytest.raises(expected):
        patroni.check_allowed(at, writes=True, timeout=1)


def test_only_a_primary_reports_its_commits_and_an_error_is_no_count() -> None:
    def counted(response: str) -> object:
        return system_named("patroni").counted_writes(saying(node("n1"), response), timeout=1)

    assert (counted("f 12\n"), counted("t 0\n")) == ({"": 12}, {})
    with pytest.raises(AccessError, match="canceling statement"):
        counted("f 12\nERROR:  canceling statement due to statement timeout\n")


@pytest.mark.parametrize(
    ("error", "is_rejection"),
    [
        ("cannot execute nextval() in a read-only transaction", True),
        ("cannot execute lo_open(INV_WRITE) in a read-only transaction", True),
        ("cannot execute SELECT FOR UPDATE in a read-only transaction", True),
        ("cannot execute NOTIFY during recovery", True),
        ("cannot set transaction read-write mode during recovery", True),
        ("cannot use serializable mode in a hot standby", True),
        ("recovery is in progress", False),  # a monitor has called pg_current_wal_lsn()
    ],
)
def test_a_replica_rejects_writers_in_several_wordings(error: str, is_rejection: bool) -> None:
    rejections = system_named("patroni").logged_rejections([f"10:00:01 UTC [8] ERROR:  {error}"])
    assert [(r.kind, r.text) for r in rejections] == [("read_only", error)] * is_rejection


@pytest.mark.parametrize(
    ("tags", "never_seen"),
    [
        ({"nosync": True}, True),
        ({"sync_priority": 0}, True),
        ({"nosync": False}, False),
        ({}, False),
    ],
)
def test_a_replica_that_is_never_synchronous_is_not_awaited_as_a_candidate(
    tags: dict[str, object], *, never_seen: bool
) -> None:
    patroni = system_named("patroni")
    patroni.check([node("n1"), node("n2")])
    page = json.dumps({"role": "replica", "timeline": 1, "tags": tags})
    at = saying(node("n1"), lambda query: page if isinstance(query, HttpQuery) else "0", 503)
    assert patroni.status(at, timeout=1)["patroni"].never_seen is never_seen
