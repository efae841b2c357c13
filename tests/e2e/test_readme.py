"""The commands of the README work as they are printed, and so do the next steps to which it links."""

import re
lazy from pathlib import Path

import pytest

from tests.requirements import need

from .conftest import REPOSITORY, SOAK, Fleet, only_in_soak
from .daemon import Serving
from .installation import pipx_directories
from .pages import commands, execute, start, with_options
from .test_attach import HOSTS, allow, documented_rights, members  # noqa: F401 - a fixture
from .test_existing_cluster import on

MAKE_DEMO, MAKE_TEST, INSTALL, AUDIT, INIT, PLAN, DRILL, HISTORY = commands("README.md")
PROJECT_AUDIT, PROJECT_INIT, _, PROJECT_DRILL, *_ = commands("docs/guides/attach.md")
DEMO = "raftfleet demo etcd"
VALIDATE = "raftfleet validate -i hosts.yml --level quick --max-failover 10s --junit results.xml"
SERVE = "raftfleet serve -i hosts.yml"
ROLE_VARIABLES = """
etcd_deployment_type: host
etcd_user: etcd
etcd_client_port: 2479
etcd_data_dir: "{{ role_path }}/data"
etcd_member_name: "{{ ansible_hostname }}"
"""
ACCEPTED = """
[[clusters.etcd.accepted_findings]]
rule = "data-lost-at-reboot"
reason = "the test's hosts keep their data on a tmpfs"
expires = 2099-01-01

[[clusters.etcd.accepted_findings]]
rule = "incomplete-audit"
reason = "the login has only the documented sudoers lines"
expires = 2099-01-01
"""


def test_the_make_targets_run_the_demo_and_the_tests() -> None:
    """The commands are only printed: `make test` would run this test again."""
    assert "raftfleet demo etcd" in execute(with_options(MAKE_DEMO, "-n"), REPOSITORY).text
    assert "pytest" in execute(with_options(MAKE_TEST, "-n"), REPOSITORY).text


@only_in_soak
def test_the_installed_package_has_the_files_of_the_demo(tmp_path: Path) -> None:
    """The demo ends after it has read its inventory. test_tutorial.py runs its drills."""
    need("pipx")
    binaries = tmp_path / "bin"
    execute(INSTALL, REPOSITORY, **pipx_directories(tmp_path))
    demo = with_options(f"{binaries}/{DEMO}", "-e etcd_binary=./missing  # exits with 5")
    assert "this machine is missing `./missing`" in execute(demo, tmp_path).text


@pytest.mark.hosts
def test_an_ansible_project_is_used_as_it_is(members: Fleet) -> None:  # noqa: F811
    allow(members, documented_rights())
    project = members.folder / "project"
    files = {
        "ansible.cfg": "[defaults]\ninventory = inventory\n[ssh_connection]\nssh_common_args = -F ../ssh_config",
        "inventory/hosts": "[etcd]\nn[1:3]\n[web]\nw1 ansible_host=n1 ansible_port=2222",
        "group_vars/etcd.yml": ROLE_VARIABLES,
        "raftfleet.toml": ACCEPTED.replace("clusters.etcd", "clusters.raft"),
    }
    for name, text in files.items():
        (project / name).parent.mkdir(parents=True, exist_ok=True)
        (project / name).write_text(text)
    assert "accepted data-lost-at-reboot" in execute(PROJECT_AUDIT, project).unwrapped
    assert "`etcd_client_port` is ignored: it is 2479" in execute(PROJECT_INIT, project).text
    assert "verdict: PASS  crash on etcd" in execute(PROJECT_DRILL, project).text
    assert {name: (project / name).read_text() for name in files} == files
    assert [path.name for path in (project / "inventory").glob("[!.]*")] == ["hosts"]


@pytest.mark.hosts
def test_an_existing_cluster_is_drilled_validated_and_monitored(members: Fleet) -> None:  # noqa: F811
    """Only the soak runs the drills of `validate`. Otherwise that command runs with `--plan`."""
    allow(members, documented_rights())
    folder = members.folder
    audit = execute(with_options(AUDIT, "# exits with 3"), folder)
    assert "critical data-lost-at-reboot" in audit.unwrapped
    members.write("raftfleet.toml", ACCEPTED)
    execute(INIT, folder)
    checksums = "find /etc -type f -exec sha256sum {} +"
    before = [on(members, host, checksums) for host in HOSTS]
    assert "blocker" not in execute(PLAN, folder).text
    assert "verdict: PASS  crash on etcd" in execute(DRILL, folder).text
    assert [on(members, host, checksums) for host in HOSTS] == before
    validation = execute(VALIDATE if SOAK else with_options(VALIDATE, "--plan"), folder)
    assert "isolate-leader" in validation.text
    execute(HISTORY, folder)
    assert "/report.html" in (folder / "history.html").read_text()
    with start(with_options(SERVE, "--listen 127.0.0.1:0"), folder) as process:
        try:
            server = Serving(process)
            assert "raftfleet_" in server.get("/metrics")[1]
            link = re.search(r'href="(runs/[^"]+-crash-[^"]+)"', server.get_private("/")[1])
            assert link
            assert "crash on etcd" in server.get_private(f"/{link[1]}")[1]
            assert server.end() == 0
        finally:
            process.kill()
