"""The release check resumes, counts only passed tests, and covers every product."""

from __future__ import annotations

import gzip
import os
import subprocess
import sys
from types import SimpleNamespace

import pytest
import yaml

from tests.products import release_check, tested_versions
from tests.products.digests import Digests
from tests.products.progress import Passed, Progress
from tests.products.release_check import CHECKED, REPOSITORY

TESTS = """
import os, pytest
FIRST = not os.path.exists(".failed-tests")

@pytest.fixture
def hosts():
    yield
    assert not FIRST

def test_passes(record_property):
    assert FIRST
    record_property("versions", {"etcd": "3.4"})

@pytest.mark.hosts
def test_fails(tmp_path):
    (tmp_path / "runs/2-crash/logs").mkdir(parents=True)
    (tmp_path / "runs/2-crash/journal.jsonl").write_text("failed" if FIRST else "passed")
    (tmp_path / "runs/2-earlier").mkdir()
    (tmp_path / "runs/2-earlier/journal.jsonl").touch()
    os.utime(tmp_path / "runs/2-earlier", (0, 0))
    assert not FIRST

def test_teardown_fails(hosts): pass
def test_skips(): FIRST and pytest.skip()
def test_deselected(): pass

@pytest.mark.skipif(True, reason="only in the soak")
def test_not_due(): pass

def test_is_killed(): FIRST and os._exit(1)
"""


def test_an_interrupted_check_resumes_with_the_tests_that_have_not_passed(tmp_path) -> None:
    (tmp_path / "test_it.py").write_text(TESTS)
    subprocess.run(["git", "init", "-q"], cwd=tmp_path, check=True)
    environment = os.environ | {
        "PYTEST_ADDOPTS": "-p tests.kept_runs --basetemp=temporary",
        "PYTHONPATH": str(REPOSITORY),
        "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1",
        "RAFTFLEET_TEST_JOURNALS": str(tmp_path / "kept"),
    }

    def run(*options: str) -> Progress:
        command = [sys.executable, "-m", "pytest", "-p", "tests.products.progress", *options]
        subprocess.run(
            [*command, "--progress=progress.json"], cwd=tmp_path, env=environment, check=False
        )
        return Progress.load(tmp_path / "progress.json")

    run("--collect-only")
    first = run("-k", "not deselected")
    assert ([*first.passed], len(first.remaining)) == (["test_it.py::test_passes"], 5)
    second = run(*first.remaining)
    assert (second.is_complete, second.versions) == (True, {"etcd": "3.4"})
    assert {path.name for path in tmp_path.glob(".failed-tests/*/*")} == {"2-crash", "call.log"}
    (journal,) = tmp_path.glob("kept/*/*/*")
    assert gzip.decompress(journal.read_bytes()) == b"passed"
    (tmp_path / "test_it.py").write_text(TESTS.replace("3.4", "3.5"))
    assert second.discard_outdated("", Digests(tmp_path)) == {"test"}
    assert second.remaining == ["test_it.py::test_passes"]
    assert not Progress().is_complete


CHECKOUT = {
    "raftfleet/util/clock.py": "CORE",
    "raftfleet/products/nats/audit.yml": "RULE",
    "roles/etcd/tasks/main.yml": "ROLE",
    "docs/index.md": "MANUAL",
    "docs/privileges.md": "SUDOERS",
    "tests/conftest.py": "def fleet(): CONFTEST",
    "tests/helpers.py": """
PAGE = "docs/privileges.md"
def unused(): UNUSED
class Contract:
    def test_c(self): INHERITED
    def test_d(self): SIBLING
""",
    "tests/nats/cluster.py": "class Cluster: SETUP",
    "tests/nats/files/server.conf": "SETTING",
    "tests/nats/test_it.py": """
from ..helpers import PAGE as page, unused
def hosts(): FIXTURE
def test_a(hosts):
    'DOCSTRING'
    BODY  # COMMENT
def test_b(): page
""",
    "tests/patroni/test_it.py": "from tests.helpers import Contract\nclass TestIt(Contract): pass",
}
AFFECTED = {
    "abc": "CORE CONFTEST",
    "ab": "RULE SETUP SETTING",
    "a": "BODY FIXTURE",
    "b": "SUDOERS",
    "c": "ROLE INHERITED",
    "": "MANUAL UNUSED SIBLING DOCSTRING COMMENT",
}


@pytest.mark.parametrize(("affected", "words"), AFFECTED.items())
def test_a_change_outdates_only_the_tests_that_depend_on_it(tmp_path, affected, words) -> None:
    def after_changing(word: str) -> dict[str, object]:
        for name, text in CHECKOUT.items():
            (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
            (tmp_path / name).write_text(text.replace(word, "CHANGED"))
        digests = Digests(tmp_path)
        return {
            "a": digests.of("nats", "tests/nats/test_it.py::test_a[::1]"),
            "b": digests.of("nats", "tests/nats/test_it.py::test_b"),
            "c": digests.of("patroni", "tests/patroni/test_it.py::TestIt::test_c"),
        }

    subprocess.run(["git", "init", "-q"], cwd=tmp_path, check=True)
    before = after_changing("NOTHING")
    for word in words.split():
        after = after_changing(word)
        assert {test for test in before if before[test] != after[test]} == {*affected}, word


def test_the_table_claims_only_what_has_passed(tmp_path, monkeypatch) -> None:
    (page := tmp_path / "page.md").write_text("text\n|---|---|---|\n")
    monkeypatch.setattr(tested_versions, "PAGE", page)

    def release(*remaining: str, **versions: str) -> Progress:
        return Progress(["done", *remaining], {"done": Passed(1)}, versions)

    tested_versions.update("patroni", [release(Patroni="2")])
    tested_versions.update("etcd", [release("etcd/test_drills.py::a", etcd="3.4")])
    tested_versions.update("nats", [release(NATS="2"), release("nats/test_contract.py::a")])
    tested_versions.update("patroni", [release(Patroni="3"), release(Patroni="4", PostgreSQL="18")])
    assert page.read_text().splitlines()[2:] == [
        "| [etcd](../products/etcd.md) | etcd 3.4 | none |",
        "| [patroni](../products/patroni.md) | Patroni 3; Patroni 4 with PostgreSQL 18 | Patroni 3 |",
    ]


def test_the_table_names_a_broker_only_while_its_results_are_valid(tmp_path, monkeypatch) -> None:
    (page := tmp_path / "page.md").write_text("|---|---|---|\n")
    monkeypatch.setattr(tested_versions, "PAGE", page)
    monkeypatch.setattr(release_check, "STATE", tmp_path)
    monkeypatch.setenv(release_check.BROKER_VARIABLE, "")
    for content, due in (("", ["a"]), ("rebuilt", ["a", "b"])):
        (binary := tmp_path / "broker-server").write_text(content)
        with Progress.editing(release_check.use_broker(binary).path) as progress:
            assert not progress.passed
            progress.due, progress.versions = due, {"RobustMQ": "0.4.11"}
            progress.passed["a"] = Passed(1, {"core": "tested"})

    def row(core: str) -> str:
        digests = SimpleNamespace(of=lambda *_: {"core": core})
        tested_versions.update_broker(release_check.broker_results(digests))
        tested_versions.update("robustmq", [])
        return page.read_text().partition("real broker")[2]

    assert row("tested") == " | - | RobustMQ 0.4.11, SHA-256 `e3b0c44298fc` |\n"
    assert row("changed") == " | - | none |\n"


def test_the_scheduled_workflow_checks_every_product() -> None:
    workflow = yaml.safe_load((REPOSITORY / ".github/workflows/release-check.yml").read_text())
    assert workflow["jobs"]["product"]["strategy"]["matrix"]["product"] == CHECKED
