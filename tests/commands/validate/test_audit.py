"""A validation reports the audit of each cluster, and fails on a critical finding."""

import datetime as dt
import json
import xml.etree.ElementTree as ET
from typing import Any

import pytest
from msgspec.structs import replace

from raftfleet.commands.validate.baseline import changes_since
from raftfleet.commands.validate.outcomes import ClusterResult
from raftfleet.domain.audit import AcceptedFinding, Audit, AuditFinding, Evidence, Unchecked
from raftfleet.judge.verdict import Verdict
from tests.audit.helpers import cluster_facts
lazy from raftfleet.commands.validate.record import ClusterPlan

lazy from .conftest import Project

CRITICAL = AuditFinding(
    rule="missing-file",
    kind="restart",
    critical=True,
    nodes=("n1",),
    evidence=(Evidence(("n1",), "the key <b> does not exist"),),
    consequence="the node stays down",
    fix="restore the key",
)
WARNING = replace(CRITICAL, critical=False)
ACCEPTED = replace(
    CRITICAL,
    accepted=AcceptedFinding(rule="missing-file", reason="OPS 12", expires=dt.date(2099, 1, 1)),
)
GAPS = replace(ACCEPTED.accepted, rule="incomplete-audit")
UNCHECKED = Unchecked(rule="missing-file", nodes=("n1",), reason="denied", needs="root")


def audit_with(*entries: AuditFinding | Unchecked, **facts: Any) -> Audit:
    return Audit(
        facts=replace(cluster_facts("etcd", {}, {}, {}), cluster="east", **facts),
        findings=tuple(entry for entry in entries if isinstance(entry, AuditFinding)),
        unchecked=tuple(entry for entry in entries if isinstance(entry, Unchecked)),
        passed=("disk-space",) if entries else ("disk-space", "missing-file"),
    )


def plant(project: Project, audit: Audit) -> None:
    """Give the cluster east this audit. The cluster west is not audited."""

    def change(plan: ClusterPlan) -> None:
        plan.audit = audit if plan.name == "east" else None

    project.workers.change_plan = change


@pytest.mark.parametrize(
    ("audit", "code", "junit", "shown"),
    [
        (audit_with(CRITICAL), 3, {"failure"}, "restore the key"),
        (audit_with(WARNING), 0, set(), "restore the key"),
        (audit_with(ACCEPTED), 0, set(), "OPS 12"),
        (replace(audit_with(UNCHECKED), passed=(*"abcdefghij",)), 0, set(), "needs root"),
        (audit_with(UNCHECKED), 6, {"error"}, "needs root"),
        (audit_with(UNCHECKED, accepted=(GAPS,)), 0, set(), "needs root"),
        (audit_with(errors=("n2 timed out",)), 6, {"error"}, "n2 timed out"),
    ],
    ids=["critical", "warning", "accepted", "unchecked", "incomplete", "gaps-accepted", "errors"],
)
def test_every_report_has_the_audit_and_only_a_critical_finding_fails(
    project: Project, audit: Audit, code: int, junit: set[str], shown: str
) -> None:
    plant(project, audit)
    assert project.validate("--drill", "crash", "--junit", "r.xml") == code, project.text
    assert project.outcomes("east") == ["passed"]
    assert ("warnings: missing-file" if WARNING in audit.findings else shown) in project.unwrapped
    assert [line for line in project.text.splitlines()[2:] if len(line) > 80] == []
    for name in ("runs/latest/report.html", "runs/latest/summary.md", "r.xml"):
        text = (project.folder / name).read_text()
        assert shown in text
        assert "key <b>" not in text
    tags = {element.tag for element in ET.parse(project.folder / "r.xml").iter()}
    assert tags & {"failure", "error"} == junit
    stored = project.result
    assert [len(c["audit"]["findings"]) for c in stored["clusters"] if c["audit"]] == [
        len(audit.findings)
    ]
    assert project.raftfleet("report", "runs/latest") == 0
    assert project.result == stored


def test_the_plan_shows_findings_and_fails_only_for_a_refusal(project: Project) -> None:
    plant(project, audit_with(CRITICAL))
    assert project.validate("--plan") == 0
    assert "critical missing-file (n1) evidence the key <b> does not exist" in project.unwrapped
    project.workers.change_plan = lambda plan: setattr(plan.drills[0], "refusal", "no key")
    assert project.validate("--plan") == 6
    assert "refused: stop-node (no key)" in project.unwrapped


def test_the_audit_is_printed_as_json_and_exported_before_the_drills(project: Project) -> None:
    plant(project, audit_with(CRITICAL))
    (metrics := project.folder / "metrics").mkdir()
    project.validate("--drill", "crash", "--output", "jsonl", "--textfile-dir", "metrics")
    first = next(json.loads(line) for line in project.text.splitlines() if line.startswith("{"))
    assert (first["cluster"], first["findings"][0]["rule"]) == ("east", "missing-file")
    (exported,) = metrics.glob("*.prom")
    assert 'rule="missing-file"' in exported.read_text()


def test_continue_repeats_a_failed_audit_but_no_finished_drill(project: Project) -> None:
    plant(project, audit_with(CRITICAL))
    assert project.validate("--drill", "crash") == 3
    plant(project, audit_with())
    assert project.validate("--drill", "crash", "--continue") == 0, project.text
    assert project.workers.started.count("east crash") == 1


def test_a_stored_baseline_is_compared_with_the_new_audit(project: Project) -> None:
    plant(project, audit_with())
    assert project.validate("--drill", "crash", "--json", "before.json") == 0
    plant(project, audit_with(WARNING))
    assert project.validate("--drill", "crash", "--baseline", "before.json") == 0
    assert "east: new finding missing-file (warning)" in project.unwrapped


@pytest.mark.parametrize(
    ("old", "new", "expected"),
    [
        ([WARNING], [WARNING], None),
        ([CRITICAL], [ACCEPTED], None),
        ([WARNING], [CRITICAL], ("regressed", "is critical, was warning")),
        ([ACCEPTED], [CRITICAL], ("regressed", "is critical, was accepted")),
        ([WARNING], [replace(WARNING, nodes=("n1", "n3"))], ("regressed", "also affects n3")),
        ([CRITICAL], [], ("improved", "is gone")),
        ([CRITICAL], [UNCHECKED], ("not compared", "could not be checked: denied (needs root)")),
        ([UNCHECKED], [CRITICAL], ("not compared", "not checked in the baseline")),
        (None, [CRITICAL], ("not compared", "the baseline has no audit")),
        ([CRITICAL], None, ("not compared", "only the baseline has an audit")),
    ],
)
def test_changes_of_findings(old: Any, new: Any, expected: tuple[str, str] | None) -> None:
    def clusters(entries: Any) -> list[ClusterResult]:
        audit = None if entries is None else audit_with(*entries)
        return [ClusterResult(name="e", product="", verdict=Verdict.PASS, drills=(), audit=audit)]

    changes = changes_since(clusters(old), clusters(new))
    if expected is None:
        assert changes == []
    else:
        assert [(c.kind, c.text.endswith(expected[1])) for c in changes] == [(expected[0], True)]


def test_every_report_has_the_restart_advice_once(project: Project) -> None:
    finding = replace(CRITICAL, fix="set it. leader-last", restart_advice="leader-last")
    plant(project, audit_with(finding, replace(finding, rule="other")))
    assert project.validate("--cluster", "east") == 3
    page, markdown = (
        (project.folder / "runs/latest" / name).read_text()
        for name in ("report.html", "summary.md")
    )
    for text in (project.text.rpartition("audit: ")[2], page, markdown):
        words = " ".join(text.split())
        assert (words.count("Before you restart"), words.count("leader-last")) == (2, 1)
    assert (page.count('href="#restarts-1"'), page.count('id="restarts-1"')) == (2, 1)
