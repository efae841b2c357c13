"""The release check resumes, counts only passed tests, and covers every product."""

from __future__ import annotations

import os
import subprocess
import sys

import yaml

from tests.products import PRODUCTS, tested_versions
from tests.products.progress import Passed, Progress
from tests.products.release_check import REPOSITORY

TESTS = """
import os, pytest
FIRST = not os.path.exists("progress.json")

@pytest.fixture
def hosts():
    yield
    assert not FIRST

def test_passes(record_property):
    assert FIRST
    record_property("versions", {"etcd": "3.4"})

def test_fails(): assert not FIRST
def test_teardown_fails(hosts): pass
def test_skips(): FIRST and pytest.skip()
def test_deselected(): pass

@pytest.mark.skipif(True, reason="only in the soak")
def test_not_due(): pass

def test_is_killed(): FIRST and os._exit(1)
"""


def test_an_interrupted_check_resumes_with_the_tests_that_have_not_passed(tmp_path) -> None:
    (tmp_path / "test_it.py").write_text(TESTS)
    environment = os.environ | {
        "PYTHONPATH": str(REPOSITORY),
        "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1",
    }

    def run(*options: str) -> Progress:
        command = [sys.executable, "-m", "pytest", "-p", "tests.products.progress", *options]
        subprocess.run(
            [*command, "--progress=progress.json"], cwd=tmp_path, env=environment, check=False
        )
        return Progress.load(tmp_path / "progress.json")

    first = run("--revision=a", "-k", "not deselected")
    assert ([*first.passed], len(first.remaining)) == (["test_it.py::test_passes"], 5)
    second = run("--revision=b")
    assert (second.is_complete, second.versions) == (True, {"etcd": "3.4"})
    assert "on 2 revisions" in str(second)
    assert second.discard_other_revisions("b") == 1
    assert not second.is_complete
    assert not Progress().is_complete


def test_the_table_claims_only_what_has_passed(tmp_path, monkeypatch) -> None:
    (page := tmp_path / "page.md").write_text("text\n|---|---|---|\n")
    monkeypatch.setattr(tested_versions, "PAGE", page)

    def release(*remaining: str, **versions: str) -> Progress:
        return Progress(["done", *remaining], {"done": Passed("", 1)}, versions)

    tested_versions.update("patroni", [release(Patroni="2")])
    tested_versions.update("etcd", [release("etcd/test_drills.py::a", etcd="3.4")])
    tested_versions.update("nats", [release(NATS="2"), release("nats/test_contract.py::a")])
    tested_versions.update("patroni", [release(Patroni="3"), release(Patroni="4", PostgreSQL="18")])
    assert page.read_text().splitlines()[2:] == [
        "| [etcd](../products/etcd.md) | etcd 3.4 | none |",
        "| [patroni](../products/patroni.md) | Patroni 3; Patroni 4 with PostgreSQL 18 | Patroni 3 |",
    ]


def test_the_scheduled_workflow_checks_every_product() -> None:
    workflow = yaml.safe_load((REPOSITORY / ".github/workflows/release-check.yml").read_text())
    assert workflow["jobs"]["product"]["strategy"]["matrix"]["product"] == PRODUCTS
