"""The lists of known defects agree with the defects that drills reproduce."""

import re
from importlib import import_module
from pathlib import Path

import pytest

from raftfleet.audit import load_rules
from raftfleet.audit.defects import Trigger, load_defects
from raftfleet.errors import SourceError
from raftfleet.judge.checks.all_checks import CHECKS
from raftfleet.products import products_with
from raftfleet.systems import system_named
from tests.audit.helpers import check_rule

ROOT = Path(__file__).parents[3]
SYSTEMS = products_with("defects.yml")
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


@pytest.mark.parametrize(
    ("reference", "affected", "fixed", "trigger"),
    [
        ("etcd#13766", "3.5.0 3.5.2", "3.4.23 3.5.3", Trigger.FAULT),
        ("etcd#14571", "3.5.5", "3.5.6", Trigger.MEMBERSHIP_CHANGE),
        ("etcd#20418", "3.4.23 3.5.27 3.6.8", "3.4.42 3.5.28 3.6.9", Trigger.FAULT),
        ("etcd#20967", "3.5.25", "3.5.26", Trigger.UPGRADE),
        ("nats-server#4320", "2.9.10", "2.9.21", Trigger.NORMAL_OPERATION),
        ("nats-2.9-skipped-messages", "2.9.25", "2.14.10", Trigger.FAULT),
        ("patroni#3318", "3.3.6 4.0.5", "3.3.7 4.0.6", Trigger.FAULT),
        ("rabbitmq-server#14589", "4.1.4", "4.1.5 4.2.0", Trigger.FAULT),
    ],
)
def test_versions_and_triggers(reference: str, affected: str, fixed: str, trigger: Trigger) -> None:
    defects = load_rules(system_named(re.split(r"[-#]", reference)[0], ())).defects
    (defect,) = (defect for defect in defects if defect.reference == reference)
    assert all(map(defect.remedy, affected.split()))
    assert not any(map(defect.remedy, fixed.split()))
    assert defect.trigger is trigger


def test_both_lock_defects_of_patroni_explain_the_same_violations() -> None:
    """Either one promotes the old leader again, so a verdict cannot tell them apart."""
    defects = {d.reference: d for d in load_rules(system_named("patroni", ())).defects}
    assert {*defects["patroni#2689"].checks} == {*defects["patroni#3318"].checks}


@pytest.mark.parametrize("system", SYSTEMS)
def test_a_defect_that_names_another_component_or_a_mode_has_a_condition(system: str) -> None:
    others = "|".join({"etcd", "consul", "zookeeper", "sentinel", "haproxy"} - {system})
    needs = rf"(?i)\b({others})\b|^(with authentication|in \w+ mode|a single node)|`"
    for defect in load_rules(system_named(system, ())).defects:
        assert defect.when or not re.search(needs, f"{defect.symptom} {defect.workaround}")


def test_a_misspelt_trigger_is_refused(tmp_path: Path) -> None:
    path = tmp_path / "db.yml"
    path.write_text("defects: {one: {symptom: data is lost, versions: [{}], trigger: upgade}}")
    with pytest.raises(SourceError) as raised:
        load_defects([path], ())
    assert raised.value.hint == "did you mean upgrade?"


def test_all_defects_of_a_version_make_one_warning() -> None:
    defects = [
        {"reference": name, "symptom": "data is lost", "version": "1.0.0", "remedy": "upgrade"}
        for name in ("db#1", "db#2")
    ]
    finding = check_rule("etcd", "known-defects", {"known_defects": defects})
    assert finding is not None
    assert (finding.items, finding.critical) == (("db#1", "db#2"), False)
    assert check_rule("etcd", "known-defects", {"known_defects": []}) is None


@pytest.mark.parametrize(
    ("remedy", "advice", "upgrades"),
    [
        ("it is fixed in 1.0.1, or enable pre-vote", "take a backup", True),
        ("set `sync_interval: always`", "set `sync_interval: always`", False),
        ("no fixed release is known", "no release is known to fix db#1", False),
    ],
)
def test_an_upgrade_is_advised_only_if_a_release_has_the_fix(
    remedy: str, advice: str, *, upgrades: bool
) -> None:
    defect = {"reference": "db#1", "symptom": "data is lost", "version": "1.0.0", "remedy": remedy}
    finding = check_rule("etcd", "known-defects", {"known_defects": [defect]})
    assert finding is not None
    assert advice in finding.fix
    assert ("upgrade to" in finding.fix) is upgrades
