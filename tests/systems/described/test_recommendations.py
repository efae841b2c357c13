"""The rules that recommend settings: the bundled ones, and mistakes in a user's own."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import pytest

from raftfleet.cluster.tunable_settings import tunable_settings
from raftfleet.errors import SourceError
from raftfleet.inventory import load_yaml
from raftfleet.systems import system_named
from raftfleet.systems.described.recommendations import read_rules
from raftfleet.systems.described.section import Section
from raftfleet.systems.unread_config import UNREAD_CONFIG
from tests.systems.described.examples import node

REDIS = {"redis_down_after": 2, "redis_min_replicas": 1, "redis_max_lag": 2}
PATRONI = {"patroni_ttl": 20, "patroni_mode": "strict", "patroni_failsafe_mode": True}


def proposed(system: str, version: str, variables: dict[str, Any]) -> dict[str, tuple[str, str]]:
    settings = system_named(system).tunable_settings(
        replace(node("n1"), variables=variables), version
    )
    return {s.name: (s.value, s.proposal.value) for s in settings if s.proposal}


@pytest.mark.parametrize(
    ("system", "version", "variables"),
    [
        ("etcd", "3.4.23", {"etcd_config": {"pre-vote": True}}),
        ("etcd", "3.4.23", {"etcd_environment": {"ETCD_PRE_VOTE": "true"}}),
        ("etcd", "3.5.21", {}),
        ("etcd", "", {}),
        ("etcd", "3.4.23", {UNREAD_CONFIG: "/etc/default/etcd"}),
        ("vault", "2.0.0", {UNREAD_CONFIG: "/etc/vault.d/vault.hcl"}),
        ("zookeeper", "3.8.0", {UNREAD_CONFIG: ""}),
        ("patroni", "3.0.2", {}),
        ("nats", "2.10.29", {}),
        ("redis", "7.0.15", REDIS | {"redis_appendfsync": "always"}),
        ("redis", "7.0.15", {}),  # no setting was reported, so the defaults are only a guess
        ("patroni", "3.0.2 with PostgreSQL 15.18", PATRONI),
        ("nats", "2.10.29", {"nats_sync_always": True}),
        ("zookeeper", "3.8.0", {"zookeeper_tick_time": 500}),
        ("galera", "10.11", {"galera_suspect_timeout": 5.0}),
        ("rabbitmq", "4.2.5", {"rabbitmq_poll_interval": 1000}),
        ("vault", "2.0.0", {"vault_performance_multiplier": 1}),
    ],
)
def test_nothing_is_proposed_for_good_or_unknown_settings(
    system: str, version: str, variables: dict[str, Any]
) -> None:
    assert proposed(system, version, variables) == {}


@pytest.mark.parametrize(
    ("system", "version", "variables", "expected"),
    [
        ("etcd", "3.4.23", {}, {"--pre-vote": ("false", "true")}),
        ("etcd", "3.6.1", {"etcd_config": {"pre-vote": False}}, {"--pre-vote": ("false", "true")}),
        ("etcd", "", {"etcd_election_timeout": "5000"}, {"--election-timeout": ("5000", "1000")}),
        (
            "etcd",
            "",
            {UNREAD_CONFIG: "", "etcd_config": {"unsafe-no-fsync": True}},
            {"--unsafe-no-fsync": ("true", "false")},
        ),
        ("redis", "", {"redis_appendfsync": "never"}, {"appendonly": ("no", "yes")}),
        (
            "patroni",
            "3.0.2",
            PATRONI | {"patroni_mode": "asynchronous"},
            {"synchronous_mode": ("false", "true")},
        ),
        ("redis", "", {"redis_down_after": 30.0}, {"down-after-milliseconds": ("30000", "5000")}),
        ("redis", "", {"redis_min_replicas": "0"}, {"min-replicas-to-write": ("0", "1")}),
        ("redis", "", REDIS | {"redis_max_lag": 10}, {"min-replicas-max-lag": ("10", "3")}),
        ("redis", "", {"redis_appendfsync": "no"}, {"appendfsync": ("no", "always")}),
        ("patroni", "3.0.2", PATRONI | {"patroni_ttl": 30}, {"ttl": ("30", "20")}),
        ("nats", "2.9.10", {"nats_sync_always": False}, {"sync_interval": ("120s", "always")}),
        ("zookeeper", "", {}, {"syncLimit": ("5", "2")}),
        (
            "rabbitmq",
            "",
            {"rabbitmq_poll_interval": 5000},
            {"raft.adaptive_failure_detector.poll_interval": ("5000", "1000")},
        ),
        (
            "galera",
            "",
            {"galera_suspect_timeout": 12.0},
            {"evs.suspect_timeout": ("PT12S", "PT5S")},
        ),
        ("vault", "", {}, {"performance_multiplier": ("5", "1")}),
    ],
)
def test_a_better_value_is_proposed(
    system: str, version: str, variables: dict[str, Any], expected: dict[str, tuple[str, str]]
) -> None:
    assert proposed(system, version, variables) == expected


def test_a_setting_lists_only_the_nodes_that_have_its_value() -> None:
    nodes = [
        replace(node(name), variables={"redis_min_replicas": replicas})
        for name, replicas in (("n1", 0), ("n2", 1), ("n3", 0))
    ]
    settings = tunable_settings(system_named("redis"), nodes, {})
    assert [(s.value, s.nodes, bool(s.proposal)) for s in settings] == [
        ("0", ("n1", "n3"), True),
        ("1", ("n2",), False),
    ]


@pytest.mark.parametrize(
    ("keys", "message"),
    [
        ("", "has neither `symptom` nor `risk`"),
        ("risk: x, hwo: y", "'hwo' is not a valid key"),
        ("risk: '{{ my_tiemout }}'", "my_tiemout"),
        ("symptom: {}", "must have either `check` or `figure`"),
        ("symptom: {check: progres}", "unknown value 'progres'"),
        ("symptom: {figure: latency}", "unknown value 'latency'"),
        ("symptom: {check: progress, over: 1}", "applies only to `figure`"),
        ("symptom: {figure: outage, over: soon}", "must be a number of seconds"),
        ("symptom: {figure: outage, after: [freeze]}", "unknown fault 'freeze'"),
    ],
)
def test_a_mistake_in_a_rule_is_reported_with_its_place(
    tmp_path: Any, keys: str, message: str
) -> None:
    path = tmp_path / "my.yml"
    rule = f"setting: s, current: my_timeout, when: true, proposed: 1, trade_off: t, {keys}"
    path.write_text(f"recommendations:\n  rule: {{{rule}}}\n")
    with pytest.raises(SourceError, match=message) as raised:
        read_rules(Section(load_yaml(path=path), "", ["recommendations"], None), ["my_timeout"])
    assert "my.yml:2" in str(raised.value)
