"""A rule passes only with evidence, and every output shows the evidence that is missing."""

import re
from pathlib import Path
from unittest.mock import Mock

import pytest
from msgspec.structs import replace

from raftfleet.audit import evaluate, load_rules
from raftfleet.audit.node_facts import NodeFacts
from raftfleet.cli import run
from raftfleet.domain import claims
from raftfleet.domain.audit import Gap, UnknownFact
from raftfleet.features.audit.events import RisksUnchecked
from raftfleet.features.audit.result import DrillAudit
from raftfleet.judge.history.finding_changes import finding_changes
from raftfleet.judge.report.audit import audit_junit, unchecked_lines
from raftfleet.judge.report.audit_file import audit_json, read_audits
from raftfleet.systems import system_named, system_names
from raftfleet.systems.facts.unknown import UnknownFactError
from raftfleet.systems.queries import Response
from tests.audit.helpers import cluster_facts, rules_of
from tests.audit.test_evaluate import DENIED, audited, own_rules
from tests.audit.test_links import nodes
from tests.products import DIRECTORY
from tests.products.test_recordings import replays_of

DOCS = Path(__file__).parents[2] / "docs"
WHILE_RUNNING = {"copies": {"applies": "running", "value": "0"}}


@pytest.mark.parametrize(
    ("copies", "claim"),
    [
        ([3, 3], claims.Holds("mine", claims.Evidence(4, "item"))),
        ([], claims.Holds("mine", claims.Evidence(2, "node"))),
        ([1], claims.Violated("mine", "low")),
        (DENIED, claims.UnknownClaim("mine", "denied (needs root)")),
        (None, None),
    ],
)
def test_an_empty_list_differs_from_no_list_and_an_unread_list(tmp_path, copies, claim) -> None:
    audit = audited(own_rules(tmp_path, for_each="copies", when="item < 2"), copies, copies)
    (path := tmp_path / "a.json").write_text(audit_json([audit]))
    (stored,) = read_audits(path)
    assert (stored.claims, stored.not_applicable) == (((claim,), ()) if claim else ((), ("mine",)))
    assert bool(stored.passed) == isinstance(claim, claims.Holds)


def test_a_condition_on_a_fact_that_does_not_apply_is_no_pass(tmp_path) -> None:
    rules = own_rules(tmp_path, {"copies": {"applies": "leader", "value": "0"}}, when="copies")
    assert audited(rules, None).not_applicable == audited(rules, 0).passed == ("mine",)


@pytest.mark.parametrize("applies", ["running", "copies is not none", "true"])
def test_stopping_a_node_does_not_resolve_its_finding(tmp_path, applies) -> None:
    rules = own_rules(tmp_path, WHILE_RUNNING, applies=applies, when="copies == 1")
    facts = [{"running": True, "copies": 3}, {"running": False, "copies": None}]
    audit = evaluate(cluster_facts("etcd", *facts), rules)
    assert "running" in rules.needed
    assert unchecked_lines(audit) == ["mine on n2: the node is not running (out of scope)"]


def test_no_rule_about_nodes_passes_if_a_node_was_not_found(tmp_path) -> None:
    audit = audited(
        own_rules(tmp_path, when="copies < 2"), 3, cluster_size=UnknownFact("not found")
    )
    assert unchecked_lines(audit) == ["mine: not found"]


@pytest.mark.parametrize(
    ("status", "output", "value", "is_known"),
    [
        (127, "sh: tool: not found", "answer.split()[9:]", False),
        (127, "sh: tool: not found", "status == 0", True),
        (127, "", "answer", True),
        (1, "0", "answer", True),
        (503, "unavailable", "answer.split()[9:]", False),
        (503, "unavailable", "answer", True),
    ],
)
def test_a_failed_request_is_no_empty_result(
    tmp_path, monkeypatch, status, output, value, is_known
) -> None:
    rules = own_rules(tmp_path, {"copies": {"command": "tool", "value": value}}, when="copies")
    monkeypatch.setattr(NodeFacts, "_run", lambda *_: Response(output, status, 0, 0))
    cluster = Mock(**{"clock.monotonic.return_value": 0, "system.ports.return_value": ()})
    cluster.process().shell.supervisor = None
    outcome = NodeFacts(cluster, Mock(), rules, {}, {}, 1).outcome("copies")
    assert isinstance(outcome, UnknownFactError) != is_known


@pytest.mark.parametrize("system", system_names(()))
def test_a_built_in_product_replaces_every_placeholder(system) -> None:
    assert rules_of(system).undefined == {}


def test_a_described_product_is_unchecked_until_its_facts_are_defined(tmp_path) -> None:
    system = system_named("kv", [DOCS / "examples/kv"])
    empty = {
        "deployed": False,
        "needed_files": [],
        "missing_configuration": [],
        "running_settings": None,
    }
    facts = cluster_facts("kv", *(node | empty for node in nodes()))

    def undefined() -> dict[str, str]:
        audit = evaluate(facts, load_rules(system, [tmp_path]))
        return {e.rule: e.explanation for e in audit.unchecked_in_scope if e.gap is Gap.UNDEFINED}

    reasons = undefined()
    assert "not examined the peers (needs `peer_addresses`" in reasons["cannot-rejoin"]
    assert "the product's settings" in reasons["pending-changes"]
    assert {"missing-file", "missing-configuration"} <= reasons.keys()
    examples = re.findall(
        r"(?s)```yaml\n(facts:.*?)```", (DOCS / "extending/write-an-audit-rule.md").read_text()
    )
    (tmp_path / "audit").mkdir()
    (tmp_path / "audit/kv.yml").write_text(examples[-1])
    assert reasons.keys() - undefined().keys() == {"cannot-rejoin", "peer-unreachable"}


@pytest.mark.parametrize(
    ("rule", "code"),
    [
        ({"when": "false", "out_of_scope": {"when": "running", "reason": "no check"}}, 0),
        ({"when": "copies"}, 6),
    ],
)
def test_strict_ignores_only_rules_that_are_out_of_scope(
    tmp_path, monkeypatch, capsys, rule, code
) -> None:
    monkeypatch.chdir(tmp_path)
    (healthy,) = replays_of(DIRECTORY / "etcd/recordings/3.7/healthy.json.xz")
    (tmp_path / "a.json").write_text(audit_json([healthy.audit]))
    own_rules(tmp_path, **rule)
    assert run(["audit", "--from", "a.json"]) == 0
    assert run(["audit", "--from", "a.json", "--strict", "-v"]) == code
    assert re.search(r"(?s)unchecked mine.*\nn/a +quorum-in-one-zone", capsys.readouterr().out)


def test_junit_shows_the_unchecked_nodes_of_a_warning(tmp_path) -> None:
    audit = audited(own_rules(tmp_path, when="copies < 2"), 1, DENIED)
    assert "not checked: denied" in audit_junit([audit])


def test_a_finding_is_gone_only_if_its_rule_passed_on_its_nodes(tmp_path) -> None:
    rules = own_rules(tmp_path, applies="copies", when="copies < 2")
    later = [audited(rules, *copies) for copies in ((3, 3), (3, DENIED), (3,), (0, 0))]
    later.append(audited(replace(rules, rules={}), 3, 3))
    changes = [c.worse for new in later for c in finding_changes(audited(rules, 3, 1), new, "a")]
    assert changes == [False, None, None, None, None]


def test_a_limit_of_both_audits_does_not_excuse_a_new_finding(tmp_path) -> None:
    rules = own_rules(tmp_path, when="copies < 2", out_of_scope={"when": True, "reason": "pod"})
    (change,) = finding_changes(audited(rules, 3), audited(rules, 1), "a")
    assert change.worse


def test_a_drill_names_the_risks_that_its_audit_did_not_check() -> None:
    event = RisksUnchecked(cluster="dcs", rules={"cannot-rejoin": "needs root"})
    (claim,) = DrillAudit(unchecked=(event,)).claims
    assert claim == claims.UnknownClaim("audit rule cannot-rejoin of the cluster dcs", "needs root")
