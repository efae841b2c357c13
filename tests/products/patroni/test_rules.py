"""Patroni's audit rules, each with the weakness and with a near miss."""

from __future__ import annotations

import json
from typing import Any

import pytest

from raftfleet.playbook.templating import TemplatingError
from raftfleet.systems.facts.patroni import login_plan, refused_logins
from raftfleet.systems.facts.unknown import UnknownFactError
from tests.audit.given_facts import GivenNode
from tests.audit.helpers import check_rule

CONFIG = """\
scope: orders
restapi: {listen: "0.0.0.0:8008"}
postgresql: {listen: "0.0.0.0:5432", data_dir: /data}
"""
ETCD = "etcd3: {hosts: '10.0.0.7:2379,10.0.0.8:2379'}\n"


def node(config: str = CONFIG + ETCD, **given: Any) -> GivenNode:
    return GivenNode("patroni", files={"/etc/patroni.yml": config}, **given)


def archiving(command: str, **given: bool) -> GivenNode:
    return node(archiving=json.dumps({"on": True, "library": False, "command": command} | given))


def slot(name: str, kind: str, **given: object) -> dict[str, object]:
    return {"name": name, "type": kind, "active": True, "retained": 0, "max_wal_size": 99} | given


@pytest.mark.parametrize(
    ("lost", "replica", "critical"),
    [
        (slot("cdc", "logical"), {}, True),
        (slot("cdc", "logical"), {"slot_names": ["cdc"]}, None),
        (slot("cdc", "logical"), {"promotable": False}, None),
        (slot("barman", "physical"), {}, False),
        (slot("n2", "physical"), {}, None),
    ],
)
def test_a_slot_is_lost_unless_each_candidate_has_or_gets_it(
    lost: dict[str, Any], replica: dict[str, Any], critical: bool | None
) -> None:
    primary = {"leader": True, "promotable": False, "slots": [lost], "slot_names": [lost["name"]]}
    replica = {"leader": False, "promotable": True, "slots": [], "slot_names": []} | replica
    finding = check_rule(
        "patroni", "slot-lost-in-failover", primary, replica, recreated_slots=["n1", "n2"]
    )
    assert (finding and finding.critical) is critical


@pytest.mark.parametrize(
    ("mode", "commit", "objectives", "critical"),
    [
        ("asynchronous", "on", {"data_loss": 0}, True),
        ("synchronous", "local", {"data_loss": 0}, True),
        ("asynchronous", "on", {"data_loss": 5}, False),
        ("asynchronous", "on", {"data_loss": 30}, None),
        ("asynchronous", "on", {}, None),
        ("synchronous", "remote_write", {"data_loss": 0}, None),
    ],
)
def test_asynchronous_replication_is_judged_against_the_objective(
    mode: str, commit: str, objectives: dict[str, int], critical: bool | None
) -> None:
    facts = {"patroni_mode": mode, "patroni_synchronous_commit": commit, "patroni_ttl": 30}
    finding = check_rule("patroni", "asynchronous-replication", facts, facts, objectives=objectives)
    assert (finding and finding.critical) is critical


def test_one_candidate_is_enough_for_a_failover() -> None:
    obstacles = [{"obstacle": "is the leader"}, {"obstacle": "is not running"}]
    finding = check_rule("patroni", "no-failover-candidate", *obstacles)
    assert finding
    assert (finding.critical, finding.nodes) == (True, ("n2",))
    assert not check_rule("patroni", "no-failover-candidate", *obstacles, {"obstacle": ""})


def test_a_primary_that_does_not_archive_is_reported_only_if_a_replica_would() -> None:
    def finding(primary: bool, replica: bool) -> object:
        nodes = {"leader": True, "archives": primary}, {"leader": False, "archives": replica}
        return check_rule("patroni", "primary-does-not-archive", *nodes)

    assert finding(primary=False, replica=True)
    assert not finding(primary=True, replica=False)
    assert not finding(primary=False, replica=False)


STANDBYS = {"names": "*", "required": 1, "connected": 1}
WATCHDOG = {"path": "/dev/watchdog", "exists": True, "writable": False}
LIBRARY = {"path": "/lib/postgis-3.so", "exists": False, "readable": False}


@pytest.mark.parametrize(
    ("rule", "weak", "fix"),
    [
        ("failover-paused", {"state": {"no_failover": "paused"}}, {"state": {"no_failover": None}}),
        (
            "fsync-off",
            {"shared_settings": {"fsync": "on", "full_page_writes": "off"}},
            {"shared_settings": {"fsync": "on", "full_page_writes": "on"}},
        ),
        (
            "no-spare-synchronous-standby",
            {"fixed_standbys": STANDBYS},
            {"fixed_standbys": STANDBYS | {"connected": 2}},
        ),
        ("replica-not-streaming", {"receiver": "not connected"}, {"receiver": "primary"}),
        (
            "no-watchdog",
            {"supervisor": "systemd", "user": "postgres", "watchdog_device": WATCHDOG},
            {"watchdog_device": WATCHDOG | {"writable": True}},
        ),
        (
            "ttl-too-short",
            {"patroni_ttl": 29, "patroni_loop_wait": 10, "patroni_retry_timeout": 10},
            {"patroni_ttl": 30},
        ),
        (
            "single-dcs-endpoint",
            {"dcs_kind": "etcd3", "dcs_endpoints": ["10.0.0.7:2379"], "address": "10.0.0.1"},
            {"address": "10.0.0.7"},
        ),
        ("dcs-not-audited", {"dcs_kind": "etcd3", "dcs_endpoints": []}, {"dcs_kind": "kubernetes"}),
        (
            "archive-command-unusable",
            {"unusable": [["archive_command", "wal-g is not installed"]]},
            {"unusable": [["pre_promote", "fence is not installed"]]},
        ),
        (
            "script-unusable",
            {"unusable": [["pre_promote", "fence is not installed"]]},
            {"unusable": [["archive_command", "wal-g is not installed"]]},
        ),
        ("archiving-fails", {"archiver_problem": "it has exited"}, {"archiver_problem": ""}),
        (
            "missing-library",
            {"needed_libraries": [LIBRARY]},
            {"needed_libraries": [LIBRARY | {"exists": True, "readable": True}]},
        ),
        ("cannot-rewind", {"rewind_problem": "use_pg_rewind is not set"}, {"rewind_problem": ""}),
        ("peer-login-fails", {"refused_logins": [["rewind", "n2", "no"]]}, {"refused_logins": []}),
        ("configuration-not-reloadable", {"overwritten_errors": ["x"]}, {"overwritten_errors": []}),
        (
            "postgresql-unit-enabled",
            {"competing_units": [["postgresql@15-main.service", "port"]]},
            {"competing_units": []},
        ),
        ("wal-not-retained", {"retains_wal": False}, {"retains_wal": True}),
        (
            "inactive-slot",
            {"slots": [slot("cdc", "logical", active=False, retained=100)]},
            {"slots": [slot("cdc", "logical", retained=100), slot("n2", "physical", active=False)]},
        ),
    ],
)
def test_a_weakness_is_reported_until_it_is_fixed(
    rule: str, weak: dict[str, Any], fix: dict[str, Any]
) -> None:
    finding = check_rule("patroni", rule, weak | fix, weak)
    assert finding
    assert finding.nodes == ("n2",)


@pytest.mark.parametrize(
    ("command", "programs", "directories"),
    [
        ("test ! -f /mnt/wal/%f && cp %p /mnt/wal/%f", ["test", "cp"], ["/mnt/wal"]),
        ("gzip <%p >'/mnt/wal/%f.gz'", ["gzip"], ["/mnt/wal"]),
        ("cp %p /mnt/wal/", ["cp"], ["/mnt/wal"]),
        ("WALG_LOG_LEVEL=DEVEL /opt/wal-g wal-push %p", ["/opt/wal-g"], []),
        ("rsync -a %p backup:/mnt/wal/%f", ["rsync"], []),
        ('ssh backup "cat >/mnt/wal/%f; fsync-it" <%p', ["ssh"], []),
        ("mkdir -p /mnt/wal && cp %p /mnt/wal/%f", ["mkdir", "cp"], []),
    ],
)
def test_only_local_programs_and_directories_of_the_archive_command_are_required(
    command: str, programs: list[str], directories: list[str]
) -> None:
    assert archiving(command)["archive_programs"] == programs
    assert archiving(command)["archive_directories"] == directories


def test_a_placeholder_command_does_not_archive() -> None:
    for command in ("", "/bin/true", "true # later", "cd .", ":"):
        assert not archiving(command)["archives"]
    assert not archiving("(disabled)", on=False)["archives"]
    assert archiving("true && cp %p /mnt/%f")["archives"]
    assert archiving("", on=False, library=True)["archives"]


@pytest.mark.parametrize(
    ("dcs", "environment", "endpoints"),
    [
        (ETCD, {}, ["10.0.0.7:2379", "10.0.0.8:2379"]),
        ("etcd: {url: 'https://user:madeup@dcs:2379'}", {}, ["dcs:2379"]),
        ("zookeeper: {hosts: [a, '[fd00::1]:2181']}", {}, ["a", "[fd00::1]:2181"]),
        ("", {"PATRONI_ETCD3_HOSTS": "'a:2379','b:2379'"}, ["a:2379", "b:2379"]),
        ("consul: {host: 'localhost:8500'}", {}, []),
    ],
)
def test_the_dcs_endpoints_are_read_from_the_file_or_the_environment(
    dcs: str, environment: dict[str, str], endpoints: list[str]
) -> None:
    assert node(CONFIG + dcs, environment=environment)["dcs_endpoints"] == endpoints


def test_an_invalid_file_is_reported_and_its_settings_are_unknown() -> None:
    broken = node(CONFIG + " broken: [")
    assert broken["config_error"] == "/etc/patroni.yml is empty or not valid YAML"
    with pytest.raises(TemplatingError, match="missing or invalid"):
        broken["watchdog_mode"]


def test_a_file_without_a_dcs_is_reported() -> None:
    assert node()["missing_settings"] == []
    assert node(CONFIG)["missing_settings"] == ["a DCS"]


CREDENTIALS = {"replication": {"PGUSER": "postgres", "PGPASSWORD": "postgres"}}
LDAP = {"database": ["replication"], "user_name": ["all"], "auth_method": "ldap"}


def planned_logins(**policy: object) -> dict[str, list[Any]]:
    members = [{"name": name, "host": name, "state": "running"} for name in ("n1", "n2")]
    policy = {"max_auth_failure": None, "external": [], "verifiers": {}} | policy
    return login_plan(CREDENTIALS, policy, members, "n1", {})


@pytest.mark.parametrize(
    ("verifier", "sent"),
    [
        ("md53175bce1d3201d16594cebf9d7eb3f9d", True),
        ("md5" + "0" * 32, False),
        ("SCRAM-SHA-256$1:AAAA$AAAA:AAAA", False),
        (None, False),
    ],
)
def test_only_a_password_that_matches_its_verifier_is_sent(
    verifier: str | None, sent: bool
) -> None:
    (attempt,) = planned_logins(verifiers={"postgres": verifier})["attempts"]
    assert ("PGPASSWORD" in attempt["line"]) is sent


@pytest.mark.parametrize("policy", [{"max_auth_failure": "3"}, {"external": [LDAP]}], ids=str)
def test_a_login_whose_failures_are_counted_is_not_tried(policy: dict[str, Any]) -> None:
    plan = planned_logins(**policy)
    assert plan["attempts"] == []
    with pytest.raises(UnknownFactError, match="could lock postgres out"):
        refused_logins(plan, "complete", CREDENTIALS)


def test_external_authentication_of_other_logins_does_not_matter() -> None:
    assert planned_logins(external=[LDAP | {"database": ["all"]}, LDAP | {"user_name": ["ann"]}])[
        "attempts"
    ]


@pytest.mark.parametrize(
    ("setting", "safe"), [("scope", False), ("postgresql.data_dir", False), ("work_mem", True)]
)
def test_a_restart_is_advised_only_if_the_node_would_rejoin(setting: str, safe: bool) -> None:
    facts = {"running_settings": {setting: 1}, "next_settings": {setting: 2}, "settings_source": ""}
    finding = check_rule("patroni", "pending-changes", facts)
    assert finding
    assert (finding.fix_restarts, finding.blocks_restarts) == (safe, not safe)
