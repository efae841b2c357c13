"""The audit rules of NATS, on synthetic facts."""

from __future__ import annotations

from typing import Any

import pytest

from raftfleet.audit import load_rules
from raftfleet.playbook.templating import Scope
from raftfleet.systems import system_named
from raftfleet.systems.facts.nats import checkable_file
from raftfleet.systems.facts.unknown import UnknownFactError
from tests.audit.helpers import check_rule

RULES = load_rules(system_named("nats", ()))
STREAM_RULES = [
    name
    for name, rule in RULES.rules.items()
    if RULES.direct(rule.for_each) & {"streams", "weak_consumers"}
]


def server(
    number: int, zone: str, config: dict[str, Any], consumer: dict[str, Any], cluster: object = None
) -> dict[str, Any]:
    """Return the facts of a server with one stream, derived from its response to /jsz."""
    defaults = {
        "num_replicas": 3,
        "storage": "file",
        "discard": "new",
        "max_bytes": -1,
        "max_msgs": -1,
    }
    stream = {
        "name": "KV_users",
        "config": defaults | config,
        "state": {"bytes": 950, "messages": 1},
        "cluster": cluster
        or {"replicas": [{"name": f"s{other}"} for other in range(3) if other != number]},
        "consumer_detail": [{"name": "c", "config": consumer}],
    }
    facts: dict[str, Any] = {
        "varz": {"server_name": f"s{number}", "tags": [f"az:{zone}", "ssd"]},
        "json": {"account_details": [{"name": "APP", "stream_detail": [stream]}, {"name": "$SYS"}]},
    }
    for name in ("stream_details", "streams", "weak_consumers", "server_name", "tags", "zone"):
        facts[name] = Scope((facts,)).evaluate(RULES.facts[name].value, of_file=True)
    return facts


@pytest.mark.parametrize(
    ("zones", "config", "consumer", "expected"),
    [
        ("abc", {"placement": {"tags": ["SSD"]}}, {"durable_name": "c", "num_replicas": 0}, []),
        ("abc", {"max_bytes": 2000}, {"num_replicas": 1, "mem_storage": True}, []),
        ("abc", {"num_replicas": 2}, {}, ["stream-not-replicated"]),
        ("abc", {}, {"durable_name": "c", "num_replicas": 1}, ["consumer-not-replicated"]),
        ("abc", {"storage": "memory"}, {}, ["stream-in-memory"]),
        (
            "a",
            {"storage": "memory", "num_replicas": 1},
            {},
            ["stream-not-replicated", "stream-lost-at-restart"],
        ),
        ("aab", {}, {}, ["stream-in-one-zone"]),
        ("abc", {"placement": {"tags": ["az:a"]}}, {}, ["placement-tags-unmatched"]),
        ("abc", {"max_bytes": 1000}, {}, ["stream-nearly-full"]),
    ],
)
def test_stream_rules(
    zones: str, config: dict[str, Any], consumer: dict[str, Any], expected: list[str]
) -> None:
    servers = [server(number, zone, config, consumer) for number, zone in enumerate(zones)]
    findings = [finding for rule in STREAM_RULES if (finding := check_rule("nats", rule, *servers))]
    assert [finding.rule for finding in findings] == expected
    assert all(finding.items[0].startswith("APP/KV_users") for finding in findings)


@pytest.mark.parametrize(("replicas", "critical"), [(3, True), (5, False)])
def test_an_offline_replica_is_critical_without_a_spare(replicas: int, *, critical: bool) -> None:
    cluster = {"leader": "s0", "replicas": [{"name": "s1"}, {"name": "s2", "offline": True}]}
    leader, follower = (server(n, "a", {"num_replicas": replicas}, {}, cluster) for n in (0, 1))
    finding = check_rule("nats", "stream-replica-offline", leader, follower)
    assert finding
    assert finding.critical == critical
    assert not check_rule("nats", "stream-replica-offline", follower)


def test_sync_interval_counts_only_against_an_objective() -> None:
    node = {"nats_sync_always": False, "nats_sync_interval": 120}
    rule = "sync-interval-over-objective"
    assert check_rule("nats", rule, node, objectives={"data_loss": 0})
    assert not check_rule("nats", rule, node, objectives={"data_loss": 300})
    assert not check_rule("nats", rule, node)


def test_storage_limit() -> None:
    usage = [{"name": "file", "used": 95, "limit": 100}, {"name": "memory", "used": 0, "limit": 0}]
    finding = check_rule("nats", "jetstream-storage-limit", {"storage_usage": usage})
    assert finding
    assert finding.items == ("file",)


def test_routes() -> None:
    routes = [(2, 2), (1, 3), (2, 1)]
    nodes = [{"running": True, "routed_servers": n, "seed_routes": seeds} for n, seeds in routes]
    finding = check_rule("nats", "routes-incomplete", *nodes)
    assert finding
    assert finding.nodes == ("n2", "n3")


def test_a_peer_is_missing_only_if_no_server_lists_it() -> None:
    first, second = (server(n, "a", {}, {}, {"replicas": [{"name": f"s{1 - n}"}]}) for n in (0, 1))
    finding = check_rule("nats", "stream-missing-peers", first, second)
    assert finding
    assert finding.critical
    assert finding.blocks_restarts
    assert not check_rule("nats", "stream-missing-peers", first, server(1, "a", {}, {}))


@pytest.mark.parametrize("line", ["resolver {", '"Resolver": {', "account_resolver = $BLOCK"])
def test_a_configuration_with_a_directory_resolver_is_not_checked(line: str) -> None:
    with pytest.raises(UnknownFactError):
        checkable_file("/a", f"port: 1\n{line}")
    assert checkable_file("/a", f"# {line}\nresolver: MEMORY\nresolver_preload: {{}}") == "/a"
