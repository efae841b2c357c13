"""The audit rules of Redis and its Sentinels, on responses in the servers' own formats."""

from hashlib import sha256
from typing import Any

import pytest

from raftfleet.audit.definitions import merged_definitions
from raftfleet.systems.facts.passwords import with_digests
from raftfleet.systems.facts.unknown import UnknownFactError
from tests.audit.functions import redis
from tests.audit.given_facts import GivenNode, finding_on
from tests.domain.state.test_definition_changes import effects

FILE = "/etc/redis/redis.conf"
CONFIG = 'appendonly yes\nrequirepass "made up"\nmasterauth "made up"\n'
HASH = sha256(b"made up").hexdigest()
DEFAULT_USER = f"user default on #{HASH} ~* &* +@all"
LIVE = {
    "appendonly": "yes",
    "requirepass": "made up",
    "masterauth": "made up",
    "masteruser": "",
    "save": "3600 1 300 100 60 10000",
    "dir": "/var/lib/redis",
    "maxmemory": "0",
    "repl-backlog-size": "1048576",
    "min-slaves-to-write": "0",
    "min-replicas-to-write": "0",
    "tls-port": "0",
    "tls-cert-file": "",
}
INFO = {
    "redis_version": "7.0.15",
    "config_file": FILE,
    "aof_enabled": 1,
    "used_memory": 900,
    "used_memory_rss": 1000,
    "total_system_memory": 10000,
    "maxmemory": 0,
    "maxmemory_policy": "noeviction",
    "rdb_last_bgsave_status": "ok",
}
CLIENTS = "$9\r\nid=3 flags=N user=shop\nid=4 name=sentinel-1-cmd flags=N user=sentinel\n\r\n"
DOCUMENTED = "user sentinel on -@all +multi +slaveof +exec +config|rewrite +client|kill"
PONG = "+PONG\r\n"


def array(*words: str) -> str:
    return f"*{len(words)}\r\n" + "".join(f"${len(word)}\r\n{word}\r\n" for word in words)


def view(quorum: int = 2, others: str = "sentinel sentinel", replicas: str = "slave slave") -> str:
    """Return a Sentinel's response, given the flags of the other Sentinels and of n2 and n3."""
    master = f"name m ip 10.0.0.1 flags master down-after-milliseconds 5000 quorum {quorum}"
    entries = [master, *(f"name s runid s flags {flags} x 0" for flags in others.split())]
    entries += [
        f"name r ip 10.0.0.{n} port 1 runid old flags {f} x 0"
        for n, f in enumerate(replicas.split(), 2)
    ]
    return "".join(array(*entry.split()) for entry in entries) + PONG


def server(number: int = 1, text: str = CONFIG, **given: Any) -> GivenNode:
    """Return a server under Debian's unit. The first is the master."""
    role = {"role": "master"} if number == 1 else {"role": "slave", "master_link_status": "up"}
    info = INFO | role | {"run_id": f"n{number}"} | given.pop("info", {})
    live = LIVE | given.pop("live", {})
    usual = {
        "info": "".join(f"{name}:{value}\r\n" for name, value in info.items()) + PONG,
        "live": array(*(word for pair in live.items() for word in pair)) + PONG,
        "reported_save": array("save", live["save"]),
        "users": array(DEFAULT_USER, *given.pop("users", ())) + PONG,
        "clients": CLIENTS + PONG,
        "sentinel_words": view(),
        "sentinel_version": "redis_version:7.0.15",
        "unknown_directives": array() + PONG,
        "dry_run_results": "-ERR unknown subcommand\r\n" * 5 + PONG,
        "redis_user": "",
        "has_sentinel": "1",
        "modules": "",
        "data_paths": [],
        "files": {FILE: text},
        "arguments": ["redis-server", FILE, "--supervised", "systemd"],
        "leader": number == 1,
        "state": {"no_failover": None, "cannot_lead": None},
        "machine": f"n{number}",
        "declared_zone": "",
        "cluster_size": 3,
        "address": f"10.0.0.{number}",
        "version": "7.0.15",
        "service": "redis-server.service",
        "restarts": True,
        "restart_delay": 0.1,
        "restart_policy": "Restart=always",
        "redis_down_after": 5,
        "redis_min_replicas": 0,
        "redis_sentinel_name": "m",
    }
    return GivenNode("redis", **usual | given)


def severity(rule: str, *nodes: GivenNode, **shared: Any) -> str:
    finding = finding_on(rule, *nodes, **shared)
    return "none" if finding is None else "critical" if finding.critical else "warning"


@pytest.mark.parametrize(
    ("given", "expected"),
    [
        ({}, "critical"),
        ({"reported_save": "-ERR unknown command 'CONFIG'"}, "critical"),
        ({"restarts": False}, "warning"),
        ({"restart_delay": 30}, "warning"),
        ({"number": 2}, "warning"),
        ({"number": 2, "info": {"aof_enabled": 0, "slave_priority": 0}}, "none"),
        ({"info": {}}, "none"),
        ({"live": {"save": "60 1"}}, "none"),
    ],
)
def test_a_server_without_persistence(given: dict[str, Any], expected: str) -> None:
    usual: dict[str, Any] = {"text": 'save ""', "info": {"aof_enabled": 0}, "live": {"save": ""}}
    assert severity("restart-empties-cluster", server(**usual | given)) == expected


@pytest.mark.parametrize(
    ("objectives", "expected"),
    [({}, "warning"), ({"data_loss": 3600}, "warning"), ({"data_loss": 300}, "critical")],
)
def test_snapshots_are_compared_with_the_objective(objectives: Any, expected: str) -> None:
    node = server(info={"aof_enabled": 0})
    assert severity("restart-rolls-back-cluster", node, objectives=objectives) == expected
    assert severity("restart-rolls-back-cluster", server(), objectives=objectives) == "none"


def test_appendonly_differs_from_the_file() -> None:
    rule = "appendonly-not-saved"
    assert severity(rule, server()) == "none"
    assert severity(rule, server(info={"aof_enabled": 0})) == "critical"
    assert severity(rule, server(text="", live={"save": ""})) == "critical"
    assert severity(rule, server(text="")) == "warning"


@pytest.mark.parametrize(
    ("lines", "live", "expected"),
    [
        ("", {}, ()),
        (
            "maxmemory 1GB\nrepl-backlog-size 2k",
            {"maxmemory": "1073741824"},
            ("repl-backlog-size",),
        ),
        ("Min-Slaves-To-Write 1", {"min-slaves-to-write": "1", "min-replicas-to-write": "1"}, ()),
        ('save 1 1\nsave ""\nsave 900 1\nsave 60 5', {"save": "900 1 60 5"}, ()),
        ('save ""', {}, ("save",)),
        ("replicaof 10.0.0.2 6379", {"replicaof": ""}, ("replicaof",)),
        ("", {"maxmemory": "5", "masterauth": "other"}, ("masterauth", "maxmemory")),
    ],
)
def test_settings_that_were_not_saved(lines: str, live: Any, expected: tuple[str, ...]) -> None:
    finding = finding_on("pending-changes", server(text=CONFIG + lines, live=live))
    assert (finding.items if finding else ()) == expected
    assert "made up" not in str(finding)


def test_later_lines_override_an_included_file_and_options_override_both() -> None:
    files = {FILE: "timeout 1\ninclude /a\nmaxmemory 2", "/a": "maxmemory 3\ntimeout 4\nport 5"}
    config = server(files=files, arguments=["redis-server", FILE, "--port", "6"])["next_config"]
    assert config == {"timeout": "4", "maxmemory": "2", "port": "6"}


def test_a_misspelled_directive_or_value() -> None:
    live = {"supervised": "systemd"}
    valid = "# apendonly\nrename-command KEYS ''\nuser a on\nsearch.timeout 5\n"
    assert server(text=CONFIG + valid, live=live)["config_error"] == ""
    assert server(text="apendonly yes\nappendonly true", live=live)["config_error"] == (
        "unknown directive apendonly; appendonly must be yes or no"
    )


def test_tls_files_are_needed_only_with_tls() -> None:
    text = "tls-cert-file /a.crt\ntls-key-file /a.key\nloadmodule /m.so x\naclfile /users\n"
    assert server(text=text)["required_files"] == ["/users", "/m.so"]
    node = server(text=f"{text}tls-port 6380")
    assert node["required_files"] == ["/a.crt", "/a.key", "/users", "/m.so"]
    assert node["certificate_files"] == ["/a.crt"]


@pytest.mark.parametrize(("configured", "checked"), [("./shop/", "./"), ("/srv/shop", "/srv/shop")])
def test_a_relative_directory_is_not_looked_up_inside_itself(configured: str, checked: str) -> None:
    assert server(text=f"dir {configured}")["required_files"] == [checked]


@pytest.mark.parametrize(
    ("live", "expected"),
    [
        ({}, ""),
        ({"masterauth": ""}, "is not set"),
        ({"masterauth": "old"}, "is not a password"),
        ({"masteruser": "gone"}, "does not exist"),
        ({"masteruser": "reader"}, "PSYNC"),
        ({"masteruser": "replica"}, ""),
    ],
)
def test_the_login_for_replication(live: dict[str, str], expected: str) -> None:
    users = [f"user reader on #{HASH} -@all +get", f"user replica on #{HASH} -@all +psync"]
    finding = finding_on("replication-login", server(live=live, users=users))
    assert expected in finding.evidence[0].text if expected else finding is None


@pytest.mark.parametrize(
    ("users", "expected"),
    [
        (["user shop on #aa ~* +@all", "user idle on #bb"], "none"),
        (["user shop on #aa #cc ~* +@all", "user idle on #bb"], "none"),
        (["user shop on #aa ~* +@all"], "critical"),  # although no client is connected as idle
        (["user shop on #aa ~* +@read", "user idle on #bb"], "warning"),
        (["user shop on #cc ~* +@all", "user idle on #bb"], "critical"),
        (["user shop off #aa ~* +@all", "user idle on #bb"], "critical"),
    ],
)
def test_users_of_the_master_on_a_replica(users: list[str], expected: str) -> None:
    master = server(users=["user shop on #aa ~* +@all", "user idle on #bb"])
    shared = {
        name: master[name] for name in ("master_users", "master_passwords", "master_permissions")
    }
    assert severity("acl-users-differ", master, server(2, users=users, **shared)) == expected


def test_users_that_exist_only_in_memory() -> None:
    rule, users = "acl-users-not-saved", ["user shop on #aa"]
    assert severity(rule, server(users=users)) == "critical"
    assert severity(rule, server(users=["user idle on #aa"])) == "critical"
    assert severity(rule, server(text="user shop on >a", users=users)) == "none"
    assert (
        severity(rule, server(text="aclfile /a", users=users, acl_file_lines=" shop on")) == "none"
    )


@pytest.mark.parametrize(
    ("response", "zones", "hosts", "expected"),
    [
        (view(), "", "111", "none"),
        (view(), "abc", "111", "none"),
        (view(quorum=3), "", "111", "critical"),
        (view(quorum=3), "", "000", "warning"),
        (view(others="sentinel"), "", "110", "critical"),
        (view(others="sentinel sentinel s_down,sentinel"), "", "111", "critical"),
        (view(), "aab", "111", "critical"),
        (view(), "abb", "111", "warning"),
    ],
)
def test_the_quorum_of_sentinels(response: str, zones: str, hosts: str, expected: str) -> None:
    nodes = [
        server(
            n + 1, sentinel_words=response, declared_zone=zones[n : n + 1], has_sentinel=hosts[n]
        )
        for n in range(3)
    ]
    assert severity("sentinel-quorum", *nodes) == expected


@pytest.mark.parametrize(("machines", "fix"), [("aa", ""), ("ab", "not discovered")])
def test_servers_on_one_host_can_share_a_sentinel(machines: str, fix: str) -> None:
    alone = view(others="", quorum=1)
    nodes = [
        server(n, sentinel_words=alone, has_sentinel="1", machine=machine)
        for n, machine in enumerate(machines, 1)
    ]
    finding = finding_on("sentinel-quorum", *nodes)
    assert fix in finding.fix if fix else finding is None  # `quorum-on-one-host` reports that


def test_replicas_that_would_not_be_promoted() -> None:
    rule, never = "replica-not-promotable", {"slave_priority": 0}
    hidden = server(2, sentinel_words=view(replicas="s_down,slave slave"))
    assert severity(rule, server(), server(2), server(3, info=never)) == "none"
    assert severity(rule, server(), hidden, server(3)) == "warning"
    assert severity(rule, server(), hidden, server(3, info=never)) == "critical"


@pytest.mark.parametrize(
    ("rule", "given", "expected"),
    [
        ("maxmemory", {"info": {"maxmemory": 950}}, "warning"),
        ("maxmemory", {"number": 2, "info": {"maxmemory": 800}}, "critical"),
        ("persistence-fails", {"info": {"rdb_last_bgsave_status": "err"}}, "warning"),
        ("replication-down", {"number": 2, "info": {"master_link_status": "down"}}, "warning"),
        ("failover-unavailable", {"state": {"no_failover": "no Sentinel answers"}}, "critical"),
        (
            "sentinel-monitors-loopback",
            {"sentinel_words": view().replace("10.", "127.")},
            "warning",
        ),
    ],
)
def test_a_single_weakness(rule: str, given: dict[str, Any], expected: str) -> None:
    assert severity(rule, server(**given)) == expected
    assert severity(rule, server(given.get("number", 1))) == "none"


@pytest.mark.parametrize(
    ("given", "expected"),
    [
        ({"text": 'rename-command CONFIG ""'}, ("CONFIG",)),
        ({"text": 'rename-command KEYS ""'}, ()),
        ({"text": "rename-command CONFIG c", "sentinel_unit": "unit=a\nrenamed="}, ("CONFIG",)),
        ({"text": "rename-command CONFIG c", "sentinel_unit": "unit=a\nrenamed=config"}, ()),
        ({"users": ["user sentinel on -@all +multi +exec +config|rewrite +client"]}, ("SLAVEOF",)),
        ({"users": ["user sentinel on -@all +multi +exec +config +client|kill +slaveof"]}, ()),
        ({"users": ["user sentinel on +@all -@dangerous"]}, ("SLAVEOF", "CONFIG", "CLIENT")),
        ({"users": ["user sentinel on +@all -config +config|get"]}, ("CONFIG",)),
        ({"users": [DOCUMENTED], "sentinel_version": "valkey_version:9.0.0"}, ("FAILOVER",)),
        ({"users": [f"{DOCUMENTED} +failover"], "sentinel_version": "valkey_version:9.0.0"}, ()),
        ({"users": [DOCUMENTED], "sentinel_version": "valkey_version:9.0.1"}, ()),
        ({"users": ["user sentinel on +@all"]}, ()),
        ({"users": [DOCUMENTED.replace("slaveof", "replicaof")]}, ("SLAVEOF",)),
        ({"users": ["user sentinel on -@all +@new"], "dry_run_results": "+OK\r\n" * 5}, ()),
        ({"users": [DOCUMENTED], "dry_run_results": "+OK\r\n$2\r\nno\r\n"}, ("SLAVEOF",)),
    ],
)
def test_commands_of_a_promotion(given: dict[str, Any], expected: tuple[str, ...]) -> None:
    usual: dict[str, Any] = {"sentinel_unit": "unit=a", "coordinators": []}
    finding = finding_on("promotion-command-unavailable", server(**usual | given))
    assert (finding.items if finding else ()) == expected


def test_a_failover_does_not_need_the_sentinel_of_the_master() -> None:
    master = server(state={"no_failover": "no Sentinel answers"})
    assert severity("failover-unavailable", master, server(2), server(3)) == "none"


def test_the_defaults_and_directives_of_a_newer_release_are_not_assumed() -> None:
    given = {"text": CONFIG + "retired-option 1\n", "live": {"repl-backlog-size": "99"}}
    known, newer = server(**given), server(**given, info={"valkey_version": "20.0.0"})
    assert severity("pending-changes", known) == "warning"
    assert severity("pending-changes", newer) == "none"
    assert "unknown directive retired-option" in known["config_error"]
    with pytest.raises(UnknownFactError, match="may accept and ignore"):
        newer["config_error"]


def test_a_container_without_a_configuration_file_cannot_save_its_role() -> None:
    node = server(
        supervisor="container", info={"config_file": ""}, rewritten_paths=[], user="redis"
    )
    assert severity("configuration-not-rewritable", node) == "warning"


def test_a_full_cache_is_normal() -> None:
    node = server(info={"maxmemory": 900, "maxmemory_policy": "allkeys-lru"})
    assert severity("maxmemory", node) == "none"


@pytest.mark.parametrize(
    ("master", "replica", "expected"),
    [
        ((0, "noeviction"), (600, "allkeys-lru"), "critical"),
        ((2000, "allkeys-lru"), (600, "allkeys-lru"), "critical"),
        ((0, "noeviction"), (600, "volatile-lru"), "critical"),
        ((890, "volatile-lru"), (890, "allkeys-lru"), "critical"),
        ((0, "noeviction"), (600, "allkeys-lru", 0), "warning"),
        ((900, "allkeys-lru"), (899, "allkeys-lru"), "none"),
        ((900, "allkeys-lru"), (800, "allkeys-lru"), "critical"),
        ((900, "noeviction"), (899, "allkeys-lru"), "critical"),
        ((890, "allkeys-lfu"), (890, "allkeys-lru"), "none"),
        ((890, "allkeys-lru"), (890, "volatile-lru"), "none"),
        ((0, "noeviction"), (2000, "allkeys-lru"), "none"),
        ((0, "noeviction"), (600, "noeviction"), "none"),
    ],
)
@pytest.mark.covers("replica-would-evict")
def test_a_replica_that_would_evict_what_the_master_keeps(master, replica, expected) -> None:
    fields = ("maxmemory", "maxmemory_policy", "slave_priority")
    first, second = (dict(zip(fields, given, strict=False)) for given in (master, replica))
    assert severity("replica-would-evict", server(info=first), server(2, info=second)) == expected


def test_the_unit_of_a_sentinel_beside_a_server() -> None:
    unit = "unit=s.service\nUnitFileState=enabled\nWantedBy=a.target\nRequiredBy=\nRestart=always\n"
    rule = "sentinel-does-not-return"
    assert severity(rule, server(sentinel_unit=unit, coordinators=[])) == "none"
    for weak in (unit.replace("a.target", ""), unit.replace("always", "no")):
        assert severity(rule, server(sentinel_unit=weak, coordinators=[])) == "warning"
        assert severity(rule, server(sentinel_unit=weak, coordinators=["store"])) == "none"


@pytest.mark.parametrize(("owner", "expected"), [("redis", "warning"), ("other", "none")])
def test_the_file_of_a_sentinel_beside_a_server(owner: str, expected: str) -> None:
    unit, paths = f"unit=s\nfile=/s.conf\nowner={owner}", [{"path": "/s.conf", "writable": False}]
    given: dict[str, Any] = {"sentinel_paths": paths} if owner == "redis" else {}
    node = server(sentinel_unit=unit, coordinators=[], user="redis", **given)
    assert severity("sentinel-configuration-not-writable", node) == expected


def test_the_file_of_a_separate_sentinel_was_replaced() -> None:
    def sentinel(master: str) -> GivenNode:
        settings = "ip 10.0.0.2 port 6379 quorum 2 down-after-milliseconds 5000"
        settings += " failover-timeout 180000 parallel-syncs 1"
        text = f"sentinel monitor m {master} 6379 2\nsentinel down-after-milliseconds m 5000"
        response = array(*settings.split()) + PONG
        return GivenNode(
            "redis-sentinel", monitored=response, files={"/s.conf": text}, redis_sentinel_name="m"
        )

    assert finding_on("pending-changes", sentinel("10.0.0.2")) is None
    assert finding_on("pending-changes", sentinel("10.0.0.1")).items == ("master",)


@pytest.mark.parametrize(("version", "megabytes"), [("7.2.7", 1), ("8.0.0", 10), ("10.0.0", 10)])
def test_the_defaults_and_names_of_valkey_are_no_changes(version: str, megabytes: int) -> None:
    text = CONFIG + "primaryuser repl\nprimaryauth newer\n"
    live = {"masteruser": "repl", "masterauth": "newer", "repl-backlog-size": str(megabytes << 20)}
    node = server(text=text, live=live, info={"valkey_version": version})
    assert finding_on("pending-changes", node) is None


def test_a_hidden_setting_is_requested_by_its_name() -> None:
    response, live = array("hidden", "4") + PONG, {"supervised": "systemd"}
    node = server(text="hidden 4\nhiden 4", live=live, unknown_directives=response)
    assert node["config_error"] == "unknown directive hiden"


@pytest.mark.parametrize(
    ("live", "refuses"),
    [
        ({"save": "7 7"}, ("quick-restart", "restart-all")),
        ({"requirepass": "rotated"}, ("restart",)),
        ({"repl-backlog-size": "77"}, ()),
    ],
)
def test_a_pending_change_is_never_applied_by_a_restart(live, refuses) -> None:
    finding = finding_on("pending-changes", server(live=live))
    assert (finding.fix_restarts, finding.refuses) == (False, refuses)


@pytest.mark.parametrize("weakness", [{}, {"info": {"aof_enabled": 0}}, {"text": "appendonly no"}])
def test_automatic_restarts_need_an_append_only_file_on_every_server(weakness: Any) -> None:
    master = server(restarts=False, restart_policy="Restart=no")
    finding = finding_on("not-restarted-after-crash", master, server(2), server(3, **weakness))
    assert ("Restart=on-failure" in finding.fix) == (not weakness)


@pytest.mark.parametrize(("state", "expected"), [("online", "none"), ("wait_bgsave", "critical")])
def test_a_master_with_the_only_copy(state: str, expected: str) -> None:
    info = {"aof_enabled": 0, "slave0": f"ip=10.0.0.2,port=6379,state={state},offset=1,lag=0"}
    assert severity("only-copy-in-memory", server(info=info, live={"save": ""})) == expected
    assert severity("only-copy-in-memory", server(info=info)) == "none"


def test_the_next_start_would_not_find_the_data() -> None:
    rule, live = "data-path-changed", {"dbfilename": "orders.rdb"}
    assert severity(rule, server(text="dir /other", next_directory="/other")) == "critical"
    assert severity(rule, server(text="dir /link", next_directory="/var/lib/redis")) == "none"
    assert severity(rule, server(2, live=live, info={"aof_enabled": 0})) == "warning"
    assert severity(rule, server(live=live)) == "none"


# Sandbox hosts report the memory of the whole machine.
@pytest.mark.covers("host-memory")
@pytest.mark.parametrize(("resident", "expected"), [(5000, "none"), (5001, "warning")])
def test_more_than_half_of_the_memory_of_the_host(resident: int, expected: str) -> None:
    assert severity("host-memory", server(info={"used_memory_rss": resident})) == expected


def test_replication_buffers_do_not_count_towards_maxmemory() -> None:
    node = server(info={"maxmemory": 950, "mem_not_counted_for_evict": 100})
    assert severity("maxmemory", node) == "none"


@pytest.mark.covers("stores_data")
def test_a_sentinel_stores_no_data() -> None:
    assert GivenNode("redis-sentinel")["stores_data"] is False


def test_a_sentinel_needs_its_scripts_and_included_files() -> None:
    text = 'include /a\ninclude /b/*\nSENTINEL notification-script m "/notify"\ntls-key-file /k'
    assert GivenNode("redis-sentinel", files={"/s.conf": text})["required_files"] == [
        "/a",
        "/notify",
    ]


def test_a_line_break_in_a_value_does_not_shift_the_other_settings() -> None:
    assert server(live={"requirepass": "a\nb"})["live"] == LIVE | {"requirepass": "a\nb"}


def test_a_configuration_that_was_not_read_is_unknown() -> None:
    with pytest.raises(UnknownFactError, match="does not name"):
        server(files={})["next_text"]


@pytest.mark.parametrize("field", ["aof_last_write_status", "aof_last_bgrewrite_status"])
def test_a_failure_of_the_append_only_file(field: str) -> None:
    assert finding_on("persistence-fails", server(info={field: "err"})).items == (field,)


MEMORY = {"maxmemory": "100", "used_memory": "10", "evicted_keys": "0", "maxmemory_policy": ""}


def databases(line: str, replies: str = "", **info: str) -> list[tuple[int, int | None, bool]]:
    entries = redis.databases(f"{replies}$50\r\n# Keyspace\r\n{line}\r\n", MEMORY | info)
    return [(entry["count"], entry["durable"], entry["temporary"]) for entry in entries]


def test_test_keys_neither_hide_nor_mimic_a_loss() -> None:
    two_of_four = "$2\r\n17\r\n$-1\r\n$-1\r\n$1\r\n3\r\n"
    assert databases("db0:keys=3,expires=0,avg_ttl=0", two_of_four) == [(1, 1, False)]
    assert databases("db0:keys=2,expires=0,avg_ttl=0", two_of_four) == []
    assert databases("db1:keys=2,expires=0,avg_ttl=0,subexpiry=0", two_of_four) == [(2, 2, False)]


def test_keys_that_can_expire_or_be_evicted_are_not_durable() -> None:
    assert databases("db0:keys=500,expires=400,avg_ttl=9") == [(500, 100, False)]
    assert databases("db0:keys=500,expires=0,avg_ttl=0,subexpiry=400") == [(500, 100, False)]
    assert databases("db0:keys=500,expires=500,avg_ttl=9") == [(500, 0, True)]
    assert databases("db0:keys=500,expires=500,avg_ttl=86400000") == [(500, 0, False)]
    line, cache = "db0:keys=5,expires=0,avg_ttl=0", {"maxmemory_policy": "allkeys-lru"}
    assert databases(line, **cache) == [(5, 5, False)]
    assert databases(line, **cache, used_memory="90") == [(5, None, True)]
    assert databases(line, **cache, evicted_keys="1") == [(5, None, True)]


def test_databases_are_unknown_while_the_server_refuses_reads() -> None:
    with pytest.raises(UnknownFactError, match="loading"):
        databases("", loading="1")
    with pytest.raises(UnknownFactError, match="MASTERDOWN"):
        databases("", "-MASTERDOWN Link with MASTER is down\r\n")


@pytest.mark.covers("health")
def test_health() -> None:
    assert redis.health(info={"role": "master"}, leader=True) == ""
    assert "another master" in redis.health(info={"role": "master"}, leader=False)
    replica = {"role": "slave", "master_link_status": "down"}
    assert redis.health(info=replica, leader=False) == "INFO reports master_link_status:down"
    up, down = {"flags": "master"}, {"flags": "s_down,master"}
    assert redis.sentinel_health("+OK 3 usable\r\n+PONG", up) == ""
    assert redis.sentinel_health("-NOQUORUM 1 usable\r\n+PONG", up) == "NOQUORUM 1 usable"
    assert "s_down" in redis.sentinel_health("+OK 3 usable\r\n+PONG", down)


@pytest.mark.covers("peer_tls")
def test_peer_certificates_count_only_if_the_peers_verify_them() -> None:
    def files(switch: str):
        settings = {"tls-cert-file": "/c", "tls-ca-cert-file": "/a", "tls-replication": switch}
        return GivenNode("redis", configured_files=settings, next_start_is_known=True)["peer_tls"]

    assert files("yes")["mutual"]
    assert not files("no")


@pytest.mark.covers("aof_damage", "start_conflicts", "start-conflicts-with-state")
def test_damaged_files_of_servers_and_sentinels_conflict_with_their_start() -> None:
    assert GivenNode("redis", aof_manifest="/m", aof_damage="damaged\n")["aof_damage"] == [
        "damaged"
    ]
    node = GivenNode("redis-sentinel", text="sentinel myid 1", other_sentinels="*0", version="7.0")
    assert "FLUSHCONFIG" in finding_on("start-conflicts-with-state", node).fix


BUFFERS = "normal 0 0 0 slave 268435456 67108864 60 pubsub 1000 1024 5"


@pytest.mark.parametrize(
    ("lines", "name", "same", "other"),
    [
        ("", "maxclients", "10000", "900"),
        ("", "tcp-keepalive", "300", "0"),
        ("proto-max-bulk-len 1MB", "proto-max-bulk-len", "1048576", "1000000"),
        ("hash-max-ziplist-value 9", "hash-max-listpack-value", "9", "64"),
        ('notify-keyspace-events "KEA"', "notify-keyspace-events", "AKE", "xE"),
        (
            "client-output-buffer-limit pubsub 1k 1kb 5",
            "client-output-buffer-limit",
            BUFFERS,
            BUFFERS + "0",
        ),
        ("tls-key-file-pass canary", "tls-key-file-pass", "canary", "canary2"),
    ],
)
def test_any_unsaved_setting_of_redis_is_reported(lines, name, same, other) -> None:
    saved, unsaved = (
        finding_on(
            "pending-changes",
            server(text=CONFIG + lines, live={name: value}, open_files={"limit": 65535}),
        )
        for value in (same, other)
    )
    assert (saved, unsaved.items) == (None, (name,))
    assert "canary" not in str(unsaved)


@pytest.mark.covers("file_limit")
def test_redis_lowers_maxclients_to_its_file_limit_at_every_start() -> None:
    node = server(live={"maxclients": "4064"}, open_files={"limit": 4096})
    assert finding_on("pending-changes", node) is None


@pytest.mark.covers("identities")
def test_a_copied_announced_address_is_a_duplicate_unless_the_port_differs() -> None:
    text = CONFIG + "replica-announce-ip 10.0.0.1\n"
    servers = server(1, text), server(2, text), server(3, text + "port 6380")
    assert finding_on("duplicate-identity", *servers).nodes == ("n1", "n2")


def test_an_existing_manifest_is_checked_during_a_rewrite() -> None:
    files = {"dir": "/data", "appendonly": "yes"}
    info = {"redis_version": "7.0.15", "aof_enabled": "1", "aof_rewrite_in_progress": "1"}
    needs = redis.start_requirements(files, info, "", {}, redis.start_manifest(files, info))
    assert {need["kind"] for need in needs} & {"content", "present"} == {"content"}


def test_accounts_do_not_depend_on_passwords() -> None:
    node = GivenNode("redis", state_accounts="*1\r\n$9\r\nuser shop on #5e88 ~* +@all\r\n+PONG\r\n")
    shop = {"name": "shop", "privileges": ["on", "~*", "+@all"], "password": ["#5e88"]}
    assert node["state_accounts"] == with_digests([shop | {"local": False}])


@pytest.mark.covers("client_addresses")
def test_clients_get_no_replica_that_is_down() -> None:
    words = "*2 ip a port 1 runid x flags master x ip b port 2 runid y flags s_down,slave x"
    assert [e["host"] for e in GivenNode("redis", sentinel_words=words)["client_addresses"]] == [
        "a"
    ]


def lists(
    length: int, *, ttl: int = -1, keys: int = 5, run_id: str = "a", name="jobs", **calls: int
) -> Any:
    """Return the state of a server whose db1 has the list `jobs`, and lists that are not measured."""
    names = ["cart:12345", *[name][:length]]
    scan = "+OK\r\n*2\r\n$1\r\n0\r\n*3\r\n" + "".join(f"${len(n)}\r\n{n}\r\n" for n in names)
    lengths = f":{length}\r\n:{ttl}\r\n" * bool(length and "\n" not in name)
    if keys > 20_000:
        scan, lengths = "+OK", "-WRONGTYPE no list\r\n:-1\r\n" * 3
    node = GivenNode(
        "redis",
        in_procedure=True,
        info=f"run_id:{run_id}\r\nmaster_replid:b\r\nevicted_keys:0\r\ndb1:keys={keys},expires=0",
        list_names=scan,
        state_lists=lengths + "".join(f"cmdstat_{name}:calls={n}\r\n" for name, n in calls.items()),
    )
    assert "FLUSHALL" not in node["list_names"]["commands"]
    assert node["list_names"]["commands"].endswith("SELECT 0")
    return merged_definitions({}, None, None, 10**6, node["state_lists"])


@pytest.mark.parametrize(
    ("name", "effect"),
    [("celery\x06\x163", "lost"), ("mail@eu", "lost"), ("x\r\nFLUSHALL", "not compared")],
)
def test_a_list_with_an_unusual_name_is_measured_or_reported(name, effect) -> None:
    assert effects(lists(1000, name=name), lists(0)) == effect


@pytest.mark.covers("list_search", "list_names")
def test_an_emptied_list_is_lost_only_if_nothing_can_have_consumed_it() -> None:
    full = lists(1000, brpop=7)
    assert effects(full, full) == ""
    assert effects(full, lists(0, brpop=30)) == effects(full, lists(3, brpop=7)) == "lost"
    assert effects(full, lists(0, brpop=7), expected=["jobs"]) == "changed"
    assert effects(lists(1000, ttl=60), lists(0)) == effects(lists(20), lists(0)) == "changed"
    assert effects(full, lists(1000, keys=10**6)) == "not compared"
    consumed = lists(0, brpop=1007), lists(0, brpop=7, ltrim=1)
    for after in (*consumed, lists(0, brpop=7, run_id="restarted"), lists(0)):
        assert effects(full, after) == "changed, not compared"


@pytest.mark.covers("refuses_writes")
@pytest.mark.parametrize(
    ("number", "stops", "expected"),
    [(1, "yes", "critical"), (1, "no", "warning"), (2, "yes", "warning")],
)
def test_a_failed_snapshot_is_critical_if_the_master_refuses_writes(
    number, stops, expected
) -> None:
    live = {"save": "3600 1", "stop-writes-on-bgsave-error": stops}
    node = server(number, info={"rdb_last_bgsave_status": "err"}, live=live)
    assert severity("persistence-fails", node) == expected


@pytest.mark.covers("duplicate-identity")
@pytest.mark.parametrize(
    ("ids", "expected"), [("abc", "none"), ("aab", "warning"), ("aaa", "critical")]
)
def test_copied_sentinel_ids_are_critical_without_a_majority_of_originals(ids, expected) -> None:
    nodes = (GivenNode("redis-sentinel", files={FILE: f"sentinel myid {name}"}) for name in ids)
    assert severity("duplicate-identity", *nodes) == expected
