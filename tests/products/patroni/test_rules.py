"""Patroni's audit facts and rules: thresholds, near misses, and configurations that no recording has."""

import json
from typing import Any

import pytest

from raftfleet.audit.user_data import merged
from raftfleet.domain.state.data_changes import Circumstances, Effect, compare_data
from raftfleet.playbook.templating import TemplatingError
from raftfleet.systems.facts.unknown import UnknownFactError
from raftfleet.systems.queries import Response
from tests.audit.functions import patroni
from tests.audit.given_facts import GivenNode
from tests.audit.helpers import check_rule

CONFIG = """\
scope: orders
restapi: {listen: "0.0.0.0:8008"}
postgresql: {listen: "0.0.0.0:5432", data_dir: /data}
"""
ETCD = "etcd3: {hosts: '10.0.0.7:2379,10.0.0.8:2379'}\n"
STANDBY_LEADER = {"role": "standby_leader", "patroni": {"version": "3.0.4"}}
FROM_ARCHIVE = {"replication_state": "in archive recovery"}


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


@pytest.mark.parametrize(("name", "lost"), [("pg_2", True), ("pg_2", False), ("pg_3", True)])
@pytest.mark.covers("delayed-replica-stranded")
def test_a_delayed_replica_needs_its_slot(name: str, lost: bool) -> None:
    usual = {"restores_wal": False, "slots": [], "leader": False, "state": {"witness": False}}
    primary = {"leader": True, "receiver": "primary", "member_name": "pg-1"}
    primary["slots"] = [slot(name, "physical", lost=lost)]
    delayed = {"state": {"witness": True}, "receiver": "not connected", "member_name": "PG-2"}
    finding = check_rule("patroni", "delayed-replica-stranded", usual | primary, usual | delayed)
    assert bool(finding) is (name == "pg_2" and lost)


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
        *(
            (
                "replica-not-streaming",
                {
                    "receiver": "not connected",
                    "state": {"witness": False},
                    "follows_archive": False,
                },
                fix,
            )
            for fix in (
                {"receiver": "primary"},
                {"state": {"witness": True}},
                {"follows_archive": True},
            )
        ),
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
    weak = {"leader": False, "promotable": True, "restores_wal": False} | weak
    finding = check_rule("patroni", rule, weak | fix, weak)
    assert finding
    assert finding.nodes == ("n2",)


def timeout_findings(
    ttl: int, loop_wait: int, retry_timeout: int, **changes: Any
) -> dict[str, str]:
    """Return the fixes of the rules on timeouts, for two nodes of Patroni 4.1 without a watchdog."""
    values = {"patroni_ttl": ttl, "patroni_loop_wait": loop_wait}
    values["patroni_retry_timeout"] = retry_timeout
    facts = {"running": True, "version": "4.1.6 with PostgreSQL 18.1", "dcs_kind": "etcd3"}
    facts |= {"watchdog_device": None} | values | changes
    shared = {"has_tight_ttl": node(**values)["has_tight_ttl"]}
    rules = ("ttl-too-short", "late-demotion")
    findings = (check_rule("patroni", rule, facts, facts, **shared) for rule in rules)
    return {finding.rule: finding.fix for finding in findings if finding}


@pytest.mark.covers("late-demotion")
@pytest.mark.parametrize(
    ("timeouts", "rule", "safe_ttl"),
    [
        ((20, 2, 8), "late-demotion", 26),
        ((20, 4, 8), "late-demotion", 28),
        ((25, 2, 8), "late-demotion", 26),
        ((20, 5, 8), "ttl-too-short", 29),
        ((29, 10, 10), "ttl-too-short", 40),
    ],
)
def test_the_fix_for_a_short_ttl_leaves_time_for_a_demotion(
    timeouts: tuple[int, int, int], rule: str, safe_ttl: int
) -> None:
    fixes = timeout_findings(*timeouts)
    assert [*fixes] == [rule]
    assert f"-s ttl={safe_ttl}`" in fixes[rule]
    assert timeout_findings(safe_ttl, *timeouts[1:]) == {}


def test_a_late_demotion_is_reported_only_for_measured_set_ups_without_a_watchdog() -> None:
    assert timeout_findings(20, 4, 5) == timeout_findings(30, 10, 10) == {}
    assert timeout_findings(20, 2, 8, watchdog_device=WATCHDOG)
    for changes in (
        {"watchdog_device": WATCHDOG | {"writable": True}},
        {"version": "3.0.2 with PostgreSQL 15.18"},
        {"dcs_kind": "consul"},
    ):
        assert timeout_findings(20, 2, 8, **changes) == {}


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


@pytest.mark.parametrize(
    ("fact", "config"),
    [
        ("logins", "postgresql: {authentication: [postgres]}"),
        ("dcs_endpoints", "etcd3: dcs"),
        ("next_data_directory", ETCD),
    ],
)
def test_a_mistake_in_the_configuration_is_not_an_internal_error(fact: str, config: str) -> None:
    with pytest.raises(UnknownFactError, match="Patroni's configuration"):
        node(config)[fact]


def test_the_whole_configuration_can_be_in_one_variable() -> None:
    def dcs_kind(text: str) -> object:
        return GivenNode("patroni", environment={"PATRONI_CONFIGURATION": text})["dcs_kind"]

    assert dcs_kind(CONFIG + ETCD) == "etcd3"
    with pytest.raises(UnknownFactError, match="not a YAML mapping"):
        dcs_kind("scope: [")


SERVER = {
    "data_directory": "/data",
    "libraries": "/lib",
    "dynamic_library_path": "$libdir",
    "shared_preload_libraries": '"$libdir/timescaledb", /opt/audit.so',
    "port": "5432",
    "ssl": "on",
    "ssl_cert_file": "server.crt",
    "ssl_key_file": "/tls/server.key",
    "ssl_crl_file": "",
    "work_mem": "1GB",
    "max_connections": "100",
}
FILE_SETTINGS = {"running": {}, "next": {}, "values": None, "written": {"work_mem": "1024MB"}}


def running_node(config: str, **environment: str) -> GivenNode:
    status = {"patroni": {"scope": "orders"}, "tags": {"nofailover": "priority: 0" in config}}
    responses = {"server": SERVER, "file_settings": FILE_SETTINGS, "status_page": status}
    given = {fact: json.dumps(response) for fact, response in responses.items()}
    return node(config, environment=environment, ports={"api": 8008}, **given)


@pytest.mark.parametrize(
    ("config", "environment", "pending"),
    [
        (
            CONFIG.replace("/data", "/data/, parameters: {work_mem: 1024MB, max_connections: 9}"),
            {},
            {},
        ),
        (CONFIG.replace("/data", "data").replace(":5432", ""), {}, {}),
        (CONFIG + "tags: {failover_priority: 0}", {}, {}),
        (
            CONFIG + "tags: {nofailover: 'yes', nosync: true}",
            {},
            {"tags.nofailover": True, "tags.nosync": True},
        ),
        (CONFIG.replace("/data", "/new"), {}, {"postgresql.data_dir": "/new"}),
        (
            CONFIG,
            {"PATRONI_SCOPE": "new", "PATRONI_POSTGRESQL_LISTEN": "*:5433"},
            {"scope": "new", "port": 5433},
        ),
    ],
)
def test_only_a_change_that_patroni_would_apply_is_pending(
    config: str, environment: dict[str, str], pending: dict[str, object]
) -> None:
    facts = running_node(config, **environment)
    assert dict(facts["next_settings"].items() - facts["running_settings"].items()) == pending


def test_a_start_requires_the_files_of_both_servers_but_not_those_of_patronictl() -> None:
    config = """
    restapi: {certfile: /api.crt, keyfile: /api.key}
    ctl: {certfile: /ctl.crt}
    etcd3: {cacert: /dcs-ca.crt, password: /madeup}
    postgresql: {bin_dir: /pg/bin, authentication: {replication: {sslkey: /replication.key}}}
    """
    facts = running_node(config, PATRONI_ETCD3_KEY="/dcs.key", PATRONI_CTL_KEYFILE="/ctl.key")
    certificates = ["/dcs-ca.crt", "/api.crt", "/data/server.crt"]
    keys = ["/api.key", "/replication.key", "/dcs.key", "/tls/server.key"]
    code = ["/pg/bin/postgres", "/lib/timescaledb.so", "/opt/audit.so"]
    assert facts["certificate_files"] == certificates
    assert facts["required_files"] == certificates + keys + code
    assert facts["tls_ports"] == [8008, {"port": "5432", "starttls": "postgres"}]


@pytest.mark.parametrize(
    ("postgresql", "is_fatal"),
    [
        ({}, True),
        ({"pg_hba": ["host all"]}, True),
        ({"pg_hba": ["local all all peer"]}, False),
        ({"pg_hba": ["local all all peer"], "parameters": {"hba_file": "/etc/hba"}}, True),
    ],
)
def test_an_error_is_fatal_unless_patroni_overwrites_it(
    postgresql: dict[str, Any], is_fatal: bool
) -> None:
    errors = [
        {"text": "postgresql.conf", "generated": True, "line": None},
        {"text": "pg_hba.conf", "generated": False, "line": "host all"},
    ]
    assert patroni.fatal_errors({"errors": errors}, postgresql) == ["pg_hba.conf"] * is_fatal


def test_the_program_of_each_kind_of_script_is_required() -> None:
    postgresql = {
        "callbacks": {"on_start": "'/opt/start' --token madeup", "on_stop": None},
        "pre_promote": "fence",
        "recovery_conf": {
            "restore_command": "LEVEL=1 wal-g wal-fetch",
            "recovery_min_apply_delay": "1h",
        },
        "create_replica_methods": ["barman", "basebackup"],
        "barman": {"command": "patroni_barman recover"},
        "basebackup": ["verbose"],
        "unused": {"command": "pgbackrest restore"},
    }
    assert patroni.required_programs(patroni.scripts(postgresql), "") == [
        "on_start /opt/start",
        "pre_promote fence",
        "restore_command wal-g",
        "barman patroni_barman",
        "use_pg_rewind pg_rewind",
    ]


def test_patroni_recreates_only_physical_slots() -> None:
    slots = {"barman": None, "cdc": {"plugin": "pgoutput"}}
    assert patroni.recreated_slots([{"name": "DB-1.eu"}], {"slots": slots}) == ["db_1_eu", "barman"]


def test_wal_that_a_replica_has_received_or_restored_is_not_lag() -> None:
    for received, replayed in ((90, 10), (None, 90)):
        xlog = {"received_location": received, "replayed_location": replayed}
        assert patroni.lag(100, {"xlog": xlog}) == 10
        assert patroni.lag(80, {"xlog": xlog}) == 0


@pytest.mark.parametrize(
    ("changes", "obstacle"),
    [
        ({}, ""),
        ({"lag": 1025}, "is 1.00 KB behind, more than maximum_lag_on_failover"),
        ({"status_page": {"state": "starting"}}, "has PostgreSQL in the state starting"),
        ({"status_page": {"role": "standby_leader"}}, "is the leader"),
        ({"patroni_mode": "strict"}, "is not a synchronous standby"),
        ({"patroni_mode": "strict", "members": [{"role": "quorum_standby"}]}, ""),
    ],
)
def test_the_obstacles_to_a_promotion(changes: dict[str, Any], obstacle: str) -> None:
    replica = {
        "leader": False,
        "state": {"cannot_lead": None},
        "status_page": {"state": "running"},
        "lag": 1024,
        "members": [{"role": "replica"}],
        "primary_position": 2048,
        "patroni_mode": "asynchronous",
        "patroni_maximum_lag_on_failover": "1024",
    }
    assert patroni.running_obstacle(**replica | changes) == obstacle


def test_the_prerequisites_of_pg_rewind() -> None:
    def problem(*unusable: list[str], **settings: str) -> str:
        server = {"data_checksums": "off", "wal_log_hints": "on", "full_page_writes": "on"}
        return patroni.rewind_problem({}, server | settings, unusable, rewinds=True)

    assert problem(["pre_promote", "missing"]) == ""
    assert problem(["use_pg_rewind", "missing"]) == "missing"
    assert problem(wal_log_hints="off", data_checksums="on") == ""
    assert "wal_log_hints" in problem(wal_log_hints="off")
    assert "full_page_writes" in problem(full_page_writes="off")
    copies_again = {"remove_data_directory_on_diverged_timelines": True}
    assert patroni.rewind_problem(copies_again, {}, [], rewinds=False) == ""


CREDENTIALS = {"replication": {"PGUSER": "postgres", "PGPASSWORD": "postgres"}}
LDAP = {"database": ["replication"], "user_name": ["all"], "auth_method": "ldap"}


def planned_logins(**policy: object) -> dict[str, list[Any]]:
    members = [{"name": name, "host": name, "state": "running"} for name in ("n1", "n2")]
    policy = {"max_auth_failure": None, "external": [], "verifiers": {}} | policy
    return patroni.login_plan(CREDENTIALS, policy, members, "n1", {})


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
        patroni.refused_logins(plan, "complete", CREDENTIALS)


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


@pytest.mark.parametrize(
    ("page", "output", "error"),
    [
        ({}, "receiver=primary", ""),
        ({}, "receiver=streaming", ""),
        ({}, "receiver=not connected", "not streaming"),
        (STANDBY_LEADER, "receiver=streaming", ""),
        (STANDBY_LEADER | FROM_ARCHIVE, "receiver=not connected", ""),
        (STANDBY_LEADER, "receiver=not connected", "not streaming"),
        ({"role": "replica"} | FROM_ARCHIVE, "receiver=not connected", "not streaming"),
        ({}, "receiver=paused", "replay is paused"),
        ({}, "receiver=streaming\nmissing=tablespace cold", "tablespace cold is missing"),
        ({"state": "start failed"}, "", "start failed"),
    ],
)
@pytest.mark.covers("health")
def test_health(page: dict[str, str], output: str, error: str) -> None:
    given = node(
        health_page=json.dumps({"state": "running"} | page),
        server_health=output,
        state={"witness": False},
    )
    assert error in given["health"] if error else given["health"] == ""


@pytest.mark.parametrize(
    ("page", "receiver", "is_exempt"),
    [
        (STANDBY_LEADER | FROM_ARCHIVE, "not connected", True),
        (STANDBY_LEADER | FROM_ARCHIVE, "paused in its replay", False),
        (STANDBY_LEADER, "not connected", False),
        ({"role": "replica"} | FROM_ARCHIVE, "not connected", False),
    ],
)
@pytest.mark.covers("follows_archive")
def test_only_a_standby_leader_can_follow_the_archive(page, receiver, is_exempt) -> None:
    given = node(status_page=json.dumps(page), receiver=json.dumps(receiver))
    assert bool(given["follows_archive"]) is is_exempt


def test_an_old_patroni_does_not_report_whether_a_standby_leader_gets_wal() -> None:
    page = STANDBY_LEADER | {"state": "running", "patroni": {"version": "3.0.2"}}
    given = {"server_health": "receiver=not connected", "state": {"witness": False}}
    with pytest.raises(UnknownFactError, match="restore_command"):
        node(health_page=json.dumps(page), **given)["health"]


def listing(*databases: str, slots: Any = (), epoch: str = "1", **changes: Any) -> str:
    """Return the output of `objects.sh` for the database shop with one table."""
    table = {"schema": "public", "name": "orders", "relkind": "r", "is_unlogged": False}
    sizes = {"size": 40960, "relpages": 5, "reltuples": 1000}
    counters = {"live": 0, "inserted": 0, "deleted": 0, "modified": 0, "is_analyzed": False}
    row = [*(table | sizes | counters | {"width": 4} | changes).values()]
    catalog = {"database": "shop", "page_size": 8192, "epoch": epoch, "relations": [row]}
    return "\n".join(map(json.dumps, (catalog, {"databases": databases, "slots": slots})))


@pytest.mark.parametrize(
    ("table", "count", "durable"),
    [
        pytest.param({}, 1000, 1000, id="promoted"),
        pytest.param({"inserted": 900, "deleted": 910}, 990, 990, id="promoted-and-busy"),
        pytest.param({"deleted": 1000}, 0, 0, id="promoted-and-emptied"),
        pytest.param({"live": 5, "deleted": 900, "is_analyzed": True}, 1000, 1000, id="stale"),
        pytest.param({"live": 2000, "is_analyzed": True}, 2000, 1000, id="counted-twice"),
        pytest.param({"inserted": 9000, "deleted": 9000}, 1000, None, id="queue"),
        pytest.param({"reltuples": -1, "live": 7, "inserted": 7}, 7, 7, id="new"),
        pytest.param({"reltuples": -1}, None, 1, id="no-statistics"),
        pytest.param({"reltuples": -1, "size": 8192}, None, None, id="possibly-empty"),
        pytest.param({"size": 0}, 0, 0, id="empty-file"),
        pytest.param({"size": None}, 1000, 1000, id="ordinary-role"),
        pytest.param({"is_unlogged": True}, 1000, None, id="unlogged"),
        pytest.param({"relkind": "m"}, 1000, None, id="materialized-view"),
        pytest.param({"relkind": "p"}, None, None, id="partitioned"),
    ],
)
def test_row_estimates(table: dict[str, Any], count: int | None, durable: int | None) -> None:
    _, entry = node(objects=listing("shop", **table))["objects"]
    assert entry["name"] == "shop.orders"
    assert (entry.get("count"), entry.get("durable")) == (count, durable)


def test_a_database_whose_login_trigger_writes_is_unknown() -> None:
    error = "FATAL:  cannot execute INSERT in a read-only transaction"
    with pytest.raises(UnknownFactError, match=error) as raised:
        patroni.objects(f"\\connect: {error}\n{listing('shop', 'logged')}")
    assert [entry["name"] for entry in raised.value.partial] == ["shop", "logged", "shop.orders"]


UNANALYZED = {"reltuples": -1, "relpages": 0, "width": None}
LARGE = {"size": 819200, "relpages": 100}


@pytest.mark.parametrize(
    ("before", "after", "is_lost"),
    [
        pytest.param({}, {}, False, id="unchanged"),
        pytest.param({}, UNANALYZED | {"size": 8192}, True, id="stale-dump"),
        pytest.param(LARGE | {"width": 750}, UNANALYZED | {"size": 163840}, True, id="wide-rows"),
        pytest.param({}, {"size": 8192, "relpages": 1, "reltuples": 200}, True, id="with-index"),
        pytest.param({}, {"reltuples": 200}, True, id="deleted-and-analyzed"),
        pytest.param(LARGE, {}, False, id="vacuum-full"),
        pytest.param(LARGE, UNANALYZED, False, id="complete-dump-without-bloat"),
        pytest.param({}, {"relpages": 1, "reltuples": 200}, False, id="analyzed-while-loading"),
        pytest.param({"reltuples": 0, "live": 900}, {"reltuples": 0}, False, id="refilled"),
        pytest.param({}, UNANALYZED | {"live": 3, "inserted": 3}, False, id="upgraded-and-busy"),
        pytest.param({"is_unlogged": True}, {"is_unlogged": True, "size": 0}, False, id="unlogged"),
    ],
)
def test_rows_across_a_failover(before: Any, after: Any, is_lost: bool) -> None:
    old, new = (
        merged({"n1": ("", patroni.objects(listing("shop", epoch=epoch, **table)))})
        for epoch, table in (("1", before), ("2", after))
    )
    change = compare_data(old, new, Circumstances(strict=True))[0]
    assert change.effect is (Effect.LOST if is_lost else Effect.NOT_COMPARED)


def test_objects_omit_those_of_drills_and_of_table_copies() -> None:
    slots = [["cdc", "shop", "lost"], ["pg_1_sync_2_3", "shop", "reserved"]]
    _, lost = patroni.objects(listing("shop", slots=slots, name="raftfleet_endpoint_a-b"))
    assert (lost["name"], lost["problem"]) == ("cdc", "its wal_status is lost")


def test_an_unread_database_is_unknown_unless_it_was_dropped() -> None:
    error = "ERROR:  canceling statement due to lock timeout\n"
    assert len(patroni.objects(error + listing("shop"))) == 2
    with pytest.raises(UnknownFactError, match="lock timeout") as unknown:
        patroni.objects(error + listing("shop", "billing"))
    assert len(unknown.value.partial or ()) == 3
    with pytest.raises(UnknownFactError, match="cannot list the databases"):
        patroni.objects(error)


@pytest.mark.covers("changed_dcs_login")
@pytest.mark.parametrize("changed", [False, True])
def test_a_dcs_login_that_may_have_changed_is_unchecked(changed: bool) -> None:
    server = {"data_directory": "/data", "server_version_num": "150004"}
    needs = patroni.start_requirements({}, server, "", {}, changed)
    assert any(need["kind"] == "unknown" for need in needs) == changed


def test_patronis_own_requirements_need_no_query() -> None:
    local = {"restapi": {"listen": "own:8008"}}
    needs = patroni.start_requirements(local, {}, "/pg", {}, None)
    assert {"own", "/pg/postgres"} <= {need["value"] for need in needs}


@pytest.mark.covers("restores_wal")
@pytest.mark.parametrize(
    ("other", "command", "critical"),
    [("not connected", "", True), ("streaming", "", False), ("not connected", "fetch %f", False)],
)
def test_replication_is_critical_only_if_no_replica_gets_wal(other, command, critical) -> None:
    node = GivenNode("patroni", postgresql={"recovery_conf": {"restore_command": command}})
    usual = {
        "state": {"witness": False},
        "restores_wal": node["restores_wal"],
        "follows_archive": None,
    }
    nodes = (usual | {"receiver": status} for status in ("primary", "not connected", other))
    assert check_rule("patroni", "replica-not-streaming", *nodes).critical is critical


def test_the_fix_for_a_rewind_role_without_privileges_grants_them() -> None:
    error = "the role password_app is not allowed to execute the file functions that pg_rewind uses"
    facts = {"refused_logins": [["rewind", "n2", error]], "leader": False}
    fix = check_rule("patroni", "peer-login-fails", facts, facts).fix
    assert "GRANT EXECUTE ON FUNCTION pg_ls_dir" in fix
    assert 'TO "password_app"`' in fix


@pytest.mark.parametrize(
    ("verifier", "advice"),
    [(None, '`\\password "postgres"`'), ("md5" + "0" * 32, "Do not change the role's password")],
)
def test_only_a_role_without_a_password_is_given_one(verifier: str | None, advice: str) -> None:
    plan = planned_logins(verifiers={"postgres": verifier})
    output = "0|psql: error: fe_sendauth: no password supplied\ncomplete"
    facts = {"refused_logins": patroni.refused_logins(plan, output, CREDENTIALS), "leader": False}
    fix = check_rule("patroni", "peer-login-fails", facts, facts).fix
    assert advice in fix
    assert ("give the role a password" in fix) is (verifier is None)


@pytest.mark.covers("never_synchronous")
@pytest.mark.parametrize(
    ("tags", "mode", "expected"),
    [
        ({"nosync": True}, True, False),
        ({"sync_priority": 0}, "on", False),
        ({"nosync": True}, "quorum", True),
        ({"nosync": True}, None, True),
        ({}, True, True),
    ],
)
def test_synchronous_mode_never_promotes_a_replica_with_nosync(tags, mode, expected: bool) -> None:
    replica = node(
        leader=False,
        state={"cannot_lead": None},
        status_page=json.dumps({"tags": tags}),
        dynamic=Response(json.dumps({"synchronous_mode": mode}), 200, 0.0, 0.0),
    )
    assert replica["promotable"] is expected
