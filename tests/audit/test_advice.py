"""The fixes of one audit agree with each other about restarts."""

from typing import Any
lazy from pathlib import Path

import pytest
import yaml
from msgspec.structs import replace

from raftfleet.audit import evaluate, load_rules
from raftfleet.audit.advice import with_safe_restarts
from raftfleet.cli import run
from raftfleet.domain.audit import Audit, Hazard
from raftfleet.drills.plan.hazards import PlannedHazard
from raftfleet.errors import SourceError
from raftfleet.features.audit.refusal import refusal
from raftfleet.judge.report.audit import audit_cases, audit_markdown
from raftfleet.judge.report.audit_file import audit_json
from raftfleet.systems import system_named

from .helpers import cluster_facts, findings_of, rules_of
from .test_evaluate import TEXTS

RESTARTS = {"fix": "set it", "fix_restarts": True}


def audited(directory: Path, **rules: dict[str, Any]) -> Audit:
    defined = {name: TEXTS | {"when": "node == 'n2'"} | keys for name, keys in rules.items()}
    (directory / "audit").mkdir()
    text = yaml.safe_dump({"restart_procedure": "one by one", "rules": defined})
    (directory / "audit/etcd.yml").write_text(text)
    return evaluate(
        cluster_facts("etcd", {}, {}, {}), load_rules(system_named("etcd", ()), [directory])
    )


def test_a_fix_with_a_restart_has_the_procedure_and_the_unchecked_risks(tmp_path: Path) -> None:
    findings = findings_of(audited(tmp_path, change=RESTARTS, other={"refuses": ["reboot"]}))
    assert findings["change"].fix.startswith("set it. Before you stop a node")
    assert "invalid-configuration" in findings["change"].fix
    assert findings["change"].fix.endswith("one by one")
    assert findings["other"].fix == "add"


@pytest.mark.parametrize(
    "blocker",
    [
        {"refuses": ["restart"]},
        {"refuses": ["quick-restart"]},
        {"refuses": ["failover"]},
        {"blocks_restarts": True},
        {"blocks_restarts": "leader"},  # an unknown fact
        {"refuses": ["restart"], **RESTARTS},
    ],
)
def test_no_restart_is_advised_while_it_would_cause_damage(
    tmp_path: Path, blocker: dict[str, Any]
) -> None:
    findings = findings_of(audited(tmp_path, change=RESTARTS, broken=blocker))
    assert findings["change"].fix.startswith(
        "do not apply this fix yet, because it restarts nodes. Resolve broken (n2) first"
    )
    assert not findings["change"].restart_advice
    assert "set it" not in findings["change"].fix
    assert "do not apply this fix yet" not in findings["broken"].fix


def test_two_fixes_do_not_wait_for_each_other(tmp_path: Path) -> None:
    both = {"refuses": ["restart"], **RESTARTS}
    findings = findings_of(audited(tmp_path, first=both, second=both))
    assert "second (n2), and apply them together: set it" in findings["first"].fix


def test_a_long_fix_is_printed_whole(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    audit = audited(tmp_path, long={"fix": "step " * 900 + "precaution"})
    (tmp_path / "stored.json").write_text(audit_json([audit]))
    monkeypatch.chdir(tmp_path)
    run(["audit", "--from", "stored.json", "-v"])
    assert "precaution" in capsys.readouterr().out
    assert "step step" not in findings_of(audit)["long"].short_fix


def test_reports_print_the_restart_advice_once_and_each_fix_refers_to_it(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    audit = audited(tmp_path, first=RESTARTS, second=RESTARTS, other={})
    (tmp_path / "stored.json").write_text(audit_json([audit]))
    monkeypatch.chdir(tmp_path)
    run(["audit", "--from", "stored.json"])
    for text in (" ".join(capsys.readouterr().out.split()), audit_markdown([audit])):
        assert text.count("one by one") == text.count("Before you stop a node") == 1
        assert (
            text.partition("one by one")[0].count(
                'set it. Before you restart a node, read "restarts" below'
            )
            == 2
        )
    assert sum("one by one" in case.text for case in audit_cases(audit)) == 2, (
        "a case is read alone"
    )


def test_a_refusal_has_the_restart_advice_once(tmp_path: Path) -> None:
    rule = RESTARTS | {"refuses": ["reboot"]}
    audit = audited(tmp_path, first=rule, second=rule | {"fix": "move it"})
    error = refusal(
        {"": audit.findings}, [PlannedHazard(event=Hazard.REBOOT, node="n2", cluster="")]
    )
    assert error
    assert error.hint.startswith("set it. move it. Before you stop a node")
    assert error.hint.count("one by one") == 1


@pytest.mark.parametrize("supervisor", ["systemd", "pod"])
def test_static_pods_are_mentioned_only_if_a_node_is_one(tmp_path: Path, supervisor: str) -> None:
    finding = replace(findings_of(audited(tmp_path, change=RESTARTS))["change"], fix="set it")
    facts = cluster_facts("etcd", {"supervisor": supervisor}, {"supervisor": "systemd"})
    (finding,) = with_safe_restarts([finding], (), rules_of("etcd"), facts)
    assert ("static pod" in finding.restart_advice) == (supervisor == "pod")


def test_a_rule_can_replace_only_the_fix_of_another(tmp_path: Path) -> None:
    (tmp_path / "audit").mkdir()
    path, etcd = tmp_path / "audit/etcd.yml", system_named("etcd", ())
    path.write_text("rules: {missing-file: {extends: true, fix: see the runbook}}")
    rule, built_in = (
        load_rules(etcd, [tmp_path]).rules["missing-file"],
        rules_of("etcd").rules["missing-file"],
    )
    assert (rule.fix, rule.when, rule.refuses) == (
        "see the runbook",
        built_in.when,
        built_in.refuses,
    )
    path.write_text("rules: {missing-fil: {extends: true}}")
    with pytest.raises(SourceError, match="needs an earlier rule"):
        load_rules(etcd, [tmp_path])
