"""How rules turn facts into findings, with rules of the user's own."""

import datetime as dt
import xml.etree.ElementTree as ET
from typing import Any
lazy from pathlib import Path

import pytest
import yaml
from msgspec.structs import replace

from raftfleet.audit import RuleSet, evaluate, load_rules
from raftfleet.audit.acceptance import unmatched_items
from raftfleet.cli import run
from raftfleet.domain.audit import AcceptedFinding, Audit, UnknownFact
from raftfleet.errors import RaftfleetError
from raftfleet.inventory import load_yaml
from raftfleet.judge.report.audit import audit_junit, audit_markdown
from raftfleet.judge.report.audit_file import audit_json
from raftfleet.playbook.templating import Scope
from raftfleet.project.audit_settings import parse_accepted_findings
from raftfleet.systems import system_named
from tests.audit.helpers import NOW, cluster_facts

TEXTS = {"about": "Low.", "kind": "data", "evidence": "low", "consequence": "loss", "fix": "add"}
DENIED = UnknownFact("denied", "root")
TODAY = dt.datetime.fromtimestamp(NOW, tz=dt.UTC).date()
FACTS = {"copies": "0", "topics": {"once": True, "value": "[]"}}


def own_rules(directory: Path, facts: dict[str, Any] = FACTS, **rule: Any) -> RuleSet:
    (directory / "audit").mkdir(exist_ok=True)
    text = yaml.safe_dump({"facts": facts, "rules": {"mine": TEXTS | rule}})
    (directory / "audit/etcd.yml").write_text(text)
    return load_rules(system_named("etcd", ()), [directory]).only(lambda r: r.name == "mine")


def audited(rules: RuleSet, *copies: Any, **shared: Any) -> Audit:
    return evaluate(cluster_facts("etcd", *({"copies": n} for n in copies), **shared), rules)


def test_a_node_is_compared_with_the_nodes_whose_fact_is_known(tmp_path: Path) -> None:
    rules = own_rules(tmp_path, when="copies < nodes | map(attribute='copies') | max")
    audit = audited(rules, 1, 3, DENIED)
    assert [finding.nodes for finding in audit.findings] == [("n1",)]
    assert [(entry.nodes, entry.reason) for entry in audit.unchecked] == [(("n3",), "denied")]


def test_nodes_share_one_finding_which_is_critical_without_a_quorum(tmp_path: Path) -> None:
    rules = own_rules(
        tmp_path, when="copies < 2", critical="not keeps_quorum", evidence="{{ copies }} copies"
    )
    assert audited(rules, 3, 3, 3).passed == ("mine",)
    (one,) = audited(rules, 1, 3, 3).findings
    assert (one.nodes, one.critical, one.observations) == (("n1",), False, ["1 copies"])
    (two,) = audited(rules, 1, 0, 3).findings
    assert (two.critical, two.observations) == (True, ["n1: 1 copies", "n2: 0 copies"])


@pytest.mark.parametrize(
    "rule",
    [
        {"when": "copies | default(3) < 2"},
        {"applies": "copies", "when": "false"},
        {"when": "nodes | map(attribute='copies') | min < 2"},
    ],
)
def test_an_unknown_fact_is_never_a_pass(tmp_path: Path, rule: dict[str, str]) -> None:
    audit = audited(own_rules(tmp_path, **rule), 3, DENIED, 3)
    assert (audit.passed, audit.findings) == ((), ())
    assert [(u.nodes, u.explanation) for u in audit.unchecked] == [(("n2",), "denied (needs root)")]


def test_a_list_that_is_read_in_part_can_give_a_finding_but_no_pass(tmp_path: Path) -> None:
    facts = cluster_facts("etcd", {"copies": [1]})
    facts.nodes["n1"].unknown["copies"] = DENIED
    for limit, findings in ((1, 0), (2, 1)):
        audit = evaluate(facts, own_rules(tmp_path, for_each="copies", when=f"item < {limit}"))
        assert (audit.passed, len(audit.findings), len(audit.unchecked)) == ((), findings, 1)


def test_an_unknown_fact_on_one_node_does_not_hide_a_finding_on_another(tmp_path: Path) -> None:
    audit = audited(own_rules(tmp_path, when="copies < 2"), 1, DENIED, 3)
    assert [finding.nodes for finding in audit.findings] == [("n1",)]
    assert audit.tally.endswith(": 0 critical, 1 warning, 1 not checked")


def test_a_rule_that_fails_is_unchecked_and_names_its_file(tmp_path: Path) -> None:
    audit = audited(own_rules(tmp_path, when="copies.count > 1"), 3)
    assert audit.passed == ()
    assert "audit/etcd.yml" in audit.unchecked[0].reason


def test_a_failing_text_does_not_discard_the_finding(tmp_path: Path) -> None:
    audit = audited(own_rules(tmp_path, when="true", critical=True, fix="{{ copies.x }}"), 3)
    assert audit.fails


def test_a_rule_that_does_not_apply_is_not_counted(tmp_path: Path) -> None:
    audit = audited(own_rules(tmp_path, applies="cluster_size > 1", when="copies"), DENIED)
    assert (audit.findings, audit.unchecked, audit.passed) == ((), (), ())


def test_thousands_of_objects_give_one_short_finding(tmp_path: Path) -> None:
    rules = own_rules(tmp_path, for_each="topics", when="item.n < 2", evidence="{{ item.name }}")
    topics = [{"name": f"topic{number:04}", "n": number % 2 + 1} for number in range(5000)]
    (finding,) = audited(rules, 3, 3, 3, topics=topics).findings
    assert len(finding.items) == 2500
    assert len(finding.observations) == 6
    assert finding.observations[-1].endswith("topic0018 and 2490 more")


def test_text_from_a_host_stays_text(tmp_path: Path) -> None:
    name = "{{ 6 * 7 }}<b>|\x1b[2J"
    rules = own_rules(tmp_path, for_each="topics", evidence="{{ item }}", critical=True)
    audit = audited(rules, 3, topics=[name])
    assert audit.findings[0].observations == [name]
    assert "<b>" not in audit_markdown([audit]).replace("\\<", "")
    failure = ET.fromstring(audit_junit([audit])).find(".//failure")
    assert "{{ 6 * 7 }}<b>" in failure.get("message")


@pytest.mark.parametrize(
    ("entry", "note"),
    [
        ({}, ""),
        ({"nodes": ("n1", "n2"), "items": ("a", "b")}, ""),
        ({"expires": TODAY - dt.timedelta(days=1)}, "accepted only until"),
        ({"nodes": ("n1",)}, "does not cover n2"),
        ({"items": ("a",)}, "does not cover b"),
    ],
)
def test_an_acceptance_covers_only_its_time_nodes_and_items(
    tmp_path: Path, entry: dict[str, Any], note: str
) -> None:
    rules = own_rules(tmp_path, for_each="topics", critical=True)
    accepted = AcceptedFinding(**{"rule": "mine", "reason": "known", "expires": TODAY} | entry)
    facts = replace(cluster_facts("etcd", {}, {}, topics=["a", "b"]), accepted=(accepted,))
    audit = evaluate(facts, rules)
    assert audit.fails == bool(note)
    assert note in audit.findings[0].note


def test_only_entries_with_permit_faults_for_all_items_permit_faults(tmp_path: Path) -> None:
    rules = own_rules(tmp_path, for_each="topics", refuses=["failover"], expendable=True)
    facts = cluster_facts("etcd", {}, {}, topics=["shop.a", "shop.b"])
    offered = yaml.safe_load(evaluate(facts, rules).findings[0].entry)

    def permits(*changes: dict[str, Any]) -> bool:
        entries = parse_accepted_findings([offered | change for change in changes], rules, None)
        return evaluate(replace(facts, accepted=(*entries,)), rules).findings[0].is_permitted

    assert permits({})
    assert permits({"items": "a"}, {"items": "b"})
    for change in (
        {"permit_faults": False},
        {"items": "a"},
        {"nodes": "n1"},
        {"expires": "2001-01-01"},
    ):
        assert not permits(change)
    with pytest.raises(RaftfleetError, match="has no `items`"):
        permits({"items": []})


@pytest.mark.parametrize("expendable", [False, True])
@pytest.mark.parametrize("topics", [["{{ 6 * 7 }}", "a*", 'no: "[x]'], [*map(str, range(40))]])
def test_an_offered_entry_can_be_pasted(tmp_path: Path, topics: list[str], expendable) -> None:
    rules = own_rules(
        tmp_path, for_each="topics", kind="data", refuses=["failover"], expendable=expendable
    )
    offered, is_short = audited(rules, 3, topics=topics).findings[0], len(topics) < 30
    (pasted := tmp_path / "pasted.yml").write_text(f"- {offered.entry}")
    entries = (*parse_accepted_findings(Scope([]).template(load_yaml(pasted)), rules, None),)
    same, more = (
        evaluate(replace(cluster_facts("etcd", {}, topics=names), accepted=entries), rules)
        for names in (topics, [*topics, "ab"])
    )
    assert same.findings[0].accepted
    assert same.findings[0].is_permitted == offered.entry_permits == (expendable and is_short)
    assert (more.findings[0].accepted is None) == is_short
    assert not [*unmatched_items(same, rules)]


@pytest.mark.parametrize("keys", [{"transient": True}, {"kind": "restart", "refuses": ["restart"]}])
def test_present_damage_offers_no_entry(tmp_path: Path, keys: dict[str, Any]) -> None:
    assert not audited(own_rules(tmp_path, when="true", **keys), 3).findings[0].entry


@pytest.mark.parametrize(("topics", "hint"), [(["shop.a"], "shop.a"), ([], "remove it")])
def test_an_item_that_matches_nothing_is_reported(tmp_path: Path, topics, hint: str) -> None:
    rules = own_rules(tmp_path, for_each="topics")
    entry = AcceptedFinding(rule="mine", reason="known", expires=TODAY, items=("a",))
    facts = replace(cluster_facts("etcd", {}, topics=topics), accepted=(entry,))
    (warning,) = unmatched_items(evaluate(facts, rules), rules)
    assert hint in warning


def test_a_misspelt_rule_cannot_be_accepted() -> None:
    entry = {"rule": "quorum-in-one-zon", "reason": "known", "expires": "2027-03-31"}
    with pytest.raises(RaftfleetError, match="did you mean quorum-in-one-zone"):
        list(parse_accepted_findings([entry], load_rules(system_named("etcd", ())), None))


@pytest.mark.parametrize(
    ("facts", "rule", "message"),
    [
        (FACTS, {"when": "copys < 2"}, "did you mean copies"),
        (FACTS, {"when": "environment.TOKEN"}, "environment is not defined"),
        (FACTS, {}, "missing the key `when`"),
        (FACTS, {"when": "true", "refuses": ["restrat"]}, "did you mean restart"),
        ({"a": "b", "b": "a"}, {"when": "a"}, "depends on itself"),
        ({"a": {"command": "true", "paths": "[]"}}, {"when": "a"}, "cannot be combined"),
        ({"nodes": "1"}, {"when": "true"}, "not a valid name"),
    ],
)
def test_a_mistake_in_a_file_is_reported_with_its_place(
    tmp_path: Path, facts: dict[str, Any], rule: dict[str, Any], message: str
) -> None:
    with pytest.raises(RaftfleetError, match=message) as caught:
        own_rules(tmp_path, facts, **rule)
    assert "audit/etcd.yml" in str(caught.value)


def test_a_stored_audit_is_evaluated_again_with_the_current_rules(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.chdir(tmp_path)
    (tmp_path / "a.json").write_text(
        audit_json([audited(own_rules(tmp_path, when="false"), 1, 3, 3)])
    )
    assert run(["audit", "--from", "a.json"]) == 6  # it has the facts of only a few rules
    own_rules(tmp_path, when="copies < 2", critical=True)
    assert run(["audit", "--from", "a.json", "--junit", "a.xml"]) == 3
    assert "critical  mine (n1)" in capsys.readouterr().out
    assert 'failures="1"' in (tmp_path / "a.xml").read_text()
    assert run(["audit", "--from", "a.xml"]) == 5
    assert run(["audit", "--from", "a.json", "--junit", "missing/a.xml"]) == 5
