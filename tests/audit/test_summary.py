"""The output of an audit ends with a table of one line per finding."""

import datetime as dt
import io

import pytest
from msgspec.structs import replace

from raftfleet.cli import run
from raftfleet.domain.audit import AcceptedFinding, Audit, Gap, Unchecked
from raftfleet.domain.diagnosis import Diagnosis
from raftfleet.judge.report.audit import audit_junit, show_audits
from raftfleet.judge.report.terminal import Terminal

from .test_advice import audited


@pytest.fixture
def audit(tmp_path, monkeypatch: pytest.MonkeyPatch) -> Audit:
    monkeypatch.setenv("COLUMNS", "60")
    minor = {"when": "node", "evidence": "the setting is wrong " * 9}
    result = audited(tmp_path, minor=minor, major={"critical": True, "evidence": "it is off"})
    return replace(result, unchecked=())


def shown(*audits: Audit, verbose: bool = False) -> list[str]:
    out = io.StringIO()
    show_audits(Terminal(out), audits, verbose=verbose)
    return out.getvalue().splitlines()


def test_each_finding_has_one_line_and_the_critical_ones_come_first(audit: Audit) -> None:
    lines = shown(audit)
    assert lines[lines.index("") :][:5] == [
        "",
        "finding  severity  nodes  evidence",
        "major    critical  n2     it is off",
        "minor    warning   all 3  the setting is wrong the setting …",
        f"result    {audit.tally}",
    ]


def test_the_tables_of_all_clusters_follow_the_details(audit: Audit) -> None:
    other = replace(audit, facts=replace(audit.facts, cluster="other"), findings=audit.findings[1:])
    summaries = "\n".join(shown(audit, other)).split("\n\nsummary of ")[1:]
    assert ["critical  n2" in summary for summary in summaries] == [True, False]
    assert [summary for summary in summaries if "fix" in summary] == []


def test_many_refused_drills_are_counted_unless_verbose(audit: Audit) -> None:
    def result(drills: str, *, verbose: bool = False) -> str:
        lines = shown(replace(audit, refused_drills=tuple(drills)), verbose=verbose)
        return " ".join(" ".join(lines).split()).rpartition(". ")[2]

    assert result("abcd") == "4 drills would be refused (-v lists them)"
    assert result("abcd", verbose=True) == "These drills would be refused: a, b, c, d"
    assert result("ab") == "These drills would be refused: a, b"


def with_unchecked(audit: Audit, count: int, gap: Gap = Gap.UNREADABLE) -> Audit:
    entries = (
        Unchecked(
            rule=f"r{n}", nodes=(f"n{n % 3}",), reason="psql: no socket", needs=f"p{n % 2}", gap=gap
        )
        for n in range(count)
    )
    return replace(audit, passed=tuple(f"ok{n}" for n in range(38)), unchecked=(*entries,))


@pytest.mark.parametrize(
    ("count", "gap", "is_incomplete"),
    [(4, Gap.UNREADABLE, False), (21, Gap.UNREADABLE, True), (21, Gap.OUT_OF_SCOPE, False)],
)
def test_the_last_line_says_incomplete_if_many_rules_are_unchecked(
    audit: Audit, count: int, gap: Gap, *, is_incomplete: bool
) -> None:
    partial = replace(with_unchecked(audit, count, gap), refused_drills=("crash",) * 3)
    other = replace(audit, facts=replace(audit.facts, cluster="other"))
    for audits in ([partial], [partial, other]):
        assert ("INCOMPLETE" in shown(*audits)[-1]) is is_incomplete
    assert " ".join(" ".join(shown(partial)).split()).count("psql: no socket") == 1


@pytest.mark.parametrize(
    ("entry", "code"),
    [
        ({"rule": "r1"}, 6),
        ({}, 0),
        ({"items": tuple(f"r{n}" for n in range(9))}, 0),
        ({"items": ("r1",)}, 6),
        ({"nodes": ("n1",)}, 6),
        ({"expires": dt.date(2020, 1, 1)}, 6),
    ],
)
def test_an_incomplete_audit_exits_with_0_only_if_all_its_gaps_are_accepted(
    audit: Audit, monkeypatch: pytest.MonkeyPatch, entry: dict, code: int
) -> None:
    usual = {"rule": "incomplete-audit", "reason": "no sudo", "expires": dt.date(2099, 1, 1)}
    facts = replace(audit.facts, accepted=(AcceptedFinding(**usual | entry),))
    partial = replace(with_unchecked(audit, 9), findings=(), facts=facts)
    monkeypatch.setattr("raftfleet.cli.audit._audits", lambda *_: ([partial], []))
    assert (run(["audit", "db1"]), run(["audit", "db1", "--strict"])) == (code, 6)
    assert ("<error" in audit_junit([partial])) is bool(code)
    assert ("INCOMPLETE (accepted" in shown(partial)[-1]) is not bool(code)


def test_a_long_output_has_each_critical_fix_once_and_the_evidence_of_warnings(
    audit: Audit,
) -> None:
    findings = [replace(f, fix=f"repair-{f.rule} " + "slowly " * 150) for f in audit.findings]
    audits = [replace(audit, findings=(*findings,))] * 2
    brief, complete = (" ".join(shown(*audits, verbose=verbose)) for verbose in (False, True))
    assert (brief.count("repair-major"), brief.count("repair-minor")) == (1, 0)
    assert brief.count("minor (all 3): the setting is wrong") == 2
    assert (complete.count("repair-major"), complete.count("repair-minor")) == (2, 2)


def test_a_diagnosis_is_printed_once_for_all_nodes(audit: Audit) -> None:
    messages = {node: f"{node}: refused" for node in ("n1", "n2")}
    diagnosis = Diagnosis("port-closed", messages, "open it")
    errors = (*messages.values(), "n3: too slow")
    lines = shown(replace(audit, facts=replace(audit.facts, errors=errors, diagnoses=(diagnosis,))))
    assert [line for line in lines if line.startswith("error")] == [
        "error     n1, n2: refused; open it",
        "error     n3: too slow",
    ]
    assert "INCOMPLETE, because a port was closed" in lines[-1]
