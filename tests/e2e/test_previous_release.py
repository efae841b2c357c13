"""A user of the previous release upgrades with pipx, and continues in the same directories."""

import json
import os
import re
from functools import partial
lazy from pathlib import Path

import pytest

import raftfleet

from .installation import GIT_URL, install, pipx_directories, source_of
from .pages import execute, with_options
from .test_attach import allow, documented_rights, members  # noqa: F401 - a fixture
from .test_readme import ACCEPTED, AUDIT, DRILL, HISTORY, INIT, INSTALL, PLAN
lazy from .conftest import Fleet

pytestmark = [pytest.mark.hosts, pytest.mark.release_check]

PREVIOUS_VERSION, PREVIOUS_COMMIT = "1.6.0", "20672c361"
EXPORT = "--textfile-dir metrics"
ANSIBLE_CFG = "[defaults]\ninventory = hosts\n[ssh_connection]\nssh_common_args = -F ../ssh_config"


def exported_passes(folder: Path) -> float:
    (file,) = (folder / "metrics").glob("*.prom")
    (count,) = re.findall(r'raftfleet_drills_total{.*verdict="pass"} (\S+)', file.read_text())
    return float(count)


@pytest.mark.parametrize("origin", ["wheel", "git"])
def test_runs_history_metrics_and_inventories_continue(
    origin: str,
    members: Fleet,  # noqa: F811
    tmp_path: Path,
) -> None:
    assert raftfleet.__version__ != PREVIOUS_VERSION, "set the version: pip keeps an equal one"
    allow(members, documented_rights())
    plain, project = members.folder / f"{origin}-plain", members.folder / f"{origin}-project"
    for folder, cluster in ((plain, "etcd"), (project, "raft")):
        folder.mkdir()
        (folder / "raftfleet.toml").write_text(ACCEPTED.replace(".etcd.", f".{cluster}."))
    (plain / "metrics").mkdir()
    (plain / "ansible.cfg").write_text(ANSIBLE_CFG.replace("inventory = hosts\n", ""))
    (project / "ansible.cfg").write_text(ANSIBLE_CFG)
    (project / "hosts").write_text("[etcd]\nn[1:3]\n")
    pipx_install = INSTALL.removesuffix("'.[clients]'")
    binaries = install(pipx_install, f"{GIT_URL}@{PREVIOUS_COMMIT}", tmp_path)
    path = f"{binaries}:{os.environ['PATH']}"
    run = partial(execute, folder=plain, PATH=path)
    in_project = partial(execute, folder=project, PATH=path)

    assert PREVIOUS_VERSION in run("raftfleet --version").text
    run(INIT)
    old = run(with_options(DRILL, EXPORT)).run
    stored = json.loads((old / "summary.json").read_text())
    in_project("raftfleet init")
    supplement = (project / ".raftfleet.yml").read_text()

    execute("pipx uninstall raftfleet", tmp_path, **pipx_directories(tmp_path))
    install(pipx_install, source_of(origin, tmp_path), tmp_path)

    assert raftfleet.__version__ in run("raftfleet --version").text
    report = json.loads(run(f"raftfleet report --json {old}").text)
    assert report["verdict"] == stored["verdict"] == "pass"
    assert report["failovers"] == stored["failovers"] != []
    assert "blocker" not in run(PLAN).text
    (plain / "hosts.yml").unlink()  # `init` does not overwrite it
    run(AUDIT)
    run(INIT)
    assert "blocker" not in run(PLAN).text
    new = run(with_options(DRILL, EXPORT)).run
    assert exported_passes(plain) == 2
    run(HISTORY)
    page = (plain / "history.html").read_text()
    assert f"{old.name}/report.html" in page
    assert f"{new.name}/report.html" in page

    in_project("raftfleet status")
    assert (project / ".raftfleet.yml").read_text() == supplement
    in_project("raftfleet init")
    assert [file.name for file in project.glob("*raftfleet.yml")] == [".raftfleet.yml"]
    assert "blocker" not in in_project("raftfleet drill crash --plan").text
