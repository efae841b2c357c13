"""The lists of known defects agree with the defects that drills reproduce."""

from __future__ import annotations

import re
from importlib import import_module
from pathlib import Path

import pytest

from raftfleet.audit import load_rules
from raftfleet.checks.all_checks import CHECKS
from raftfleet.systems import system_named
from tests.audit.helpers import check_rule

ROOT = Path(__file__).parents[3]
SYSTEMS = sorted(path.stem for path in (ROOT / "config/audit/defects").iterdir())
PUBLISHED = [
    import_module(f"tests.published.{path.stem}").DEFECT
    for path in sorted((ROOT / "tests/published").glob("*_[0-9]*.py"))
]
LIBRARY = "hashicorp/raft#503"


def test_every_published_defect_is_listed_with_its_versions_check_and_fault() -> None:
    page = (ROOT / "docs/published-defects.md").read_text()
    assert {*re.findall(r"^\| \[(.+?)\]", page, re.MULTILINE)} == {d.issue for d in PUBLISHED}
    known = {d.reference: d for s in SYSTEMS for d in load_rules(system_named(s, ())).defects}
    for published in (defect for defect in PUBLISHED if defect.issue != LIBRARY):
        defect = known[published.issue]
        assert defect.link == published.link
        assert defect.remedy(published.affected)
        assert " with " in published.fixed or not defect.remedy(published.fixed)
        assert published.found_by in defect.checks
    assert {check for defect in known.values() for check in defect.checks} <= {*CHECKS}


@pytest.mark.parametrize(
    ("version", "remedy"),
    [
        ("3.4.23", "it is fixed in 3.4.25"),
        ("3.4.25", ""),
        ("3.5.7", "it is fixed in 3.5.8"),
        ("3.5.10", ""),
        ("unknown", ""),
    ],
)
def test_each_release_line_has_its_own_fix(version: str, remedy: str) -> None:
    defects = {d.reference: d for d in load_rules(system_named("etcd", ())).defects}
    assert defects["etcd#15271"].remedy(version) == remedy


def test_all_defects_of_a_version_make_one_warning() -> None:
    defects = [
        {"reference": name, "symptom": "data is lost", "version": "1.0.0", "remedy": "upgrade"}
        for name in ("db#1", "db#2")
    ]
    finding = check_rule("etcd", "known-defects", {"known_defects": defects})
    assert finding is not None
    assert (finding.items, finding.critical) == (("db#1", "db#2"), False)
    assert check_rule("etcd", "known-defects", {"known_defects": []}) is None
