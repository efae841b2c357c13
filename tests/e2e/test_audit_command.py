"""`raftfleet audit` without an inventory, on a degraded cluster, and with the user's own rules."""

import re
from collections.abc import Iterator
from pathlib import Path

import pytest

from raftfleet import sandbox
from tests.audit.helpers import findings_of, stored_audits
from tests.e2e.by_hand.hosts import Hosts, empty_hosts
from tests.e2e.conftest import REPOSITORY
from tests.products.etcd.cluster import start_etcd
from tests.requirements import need
lazy from raftfleet.domain.audit import Audit

pytestmark = pytest.mark.hosts


@pytest.fixture(scope="module")
def hosts(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Hosts]:
    need("etcd")
    with empty_hosts(tmp_path_factory.mktemp("audit"), "audit") as made:
        start_etcd(made)
        made.on("n2", "systemctl disable -q etcd")
        assert made.init("-o", "found.yml").code == 0
        yield made


def audit(hosts: Hosts, *words: str, code: int = 0) -> Audit:
    output = hosts.fleet.run("audit", *words, "--json", "audit.json")
    assert output.code == code, output.text
    return stored_audits(hosts.fleet.folder / "audit.json")["etcd"]


def test_hosts_are_audited_without_an_inventory_and_with_the_rule_of_the_manual(
    hosts: Hosts,
) -> None:
    directory, page = (
        hosts.fleet.folder,
        (REPOSITORY / "docs/extending/write-an-audit-rule.md").read_text(),
    )
    (directory / "audit").mkdir()
    (directory / "audit/etcd.yml").write_text(
        re.findall(r"```yaml\n(facts:.*?)```", page, re.DOTALL)[0]
    )
    hosts.on("n1", "mkdir -p /var/backups/etcd")
    hosts.on("n2", "mkdir -p /var/backups/etcd")
    before = {*directory.iterdir()}
    result = audit(hosts, *hosts.addresses.values(), "--textfile-dir", ".")
    (directory / "audit/etcd.yml").unlink()
    assert findings_of(result)["not-started-at-boot"].nodes == (hosts.addresses["n2"],)
    assert "no-recent-backup" in findings_of(result)
    assert [(u.rule, u.nodes, u.needs) for u in result.unchecked] == [
        ("no-recent-backup", (hosts.addresses["n3"],), "permission to list /var/backups/etcd")
    ]
    written = {path.name for path in {*directory.iterdir()} - before}
    assert written == {"audit.json", "raftfleet-etcd+audit.prom"}


def test_the_plan_names_every_script_that_an_audit_runs(hosts: Hosts) -> None:
    for words in (("-i", "found.yml"), hosts.addresses.values()):
        plan = hosts.fleet.run("audit", *words, "--plan").text
        log = hosts.fleet.run("--debug", "audit", *words).text
        commands = {*re.findall(r"(?:exit status \d+|started) after [\d.]+ s: (\S+)", log)}
        assert "audit_host.sh" in commands
        assert [name for name in commands if not re.search(f"  {name}: |`{name}`", plan)] == []


def test_a_login_that_cannot_read_the_configuration_is_inconclusive(hosts: Hosts) -> None:
    for host in hosts:
        hosts.on(
            host, "useradd -m -p '*' auditor; cp -rL ~/.ssh ~auditor; chown -R auditor ~auditor"
        )
        hosts.on(host, "chmod 600 /etc/default/etcd")
    result = audit(hosts, *hosts.addresses.values(), "-u", "auditor", code=6)
    assert "not-started-at-boot" in findings_of(result)
    assert "quorum-on-one-host" in result.passed
    assert "root" in next(u.needs for u in result.unchecked if u.rule == "pending-changes")


@pytest.mark.parametrize("has_inventory", [True, False])
@pytest.mark.release_check
def test_a_host_that_hangs_is_reported_and_the_others_are_audited(
    hosts: Hosts, has_inventory: bool
) -> None:
    # sshd accepts no connection until the file exists.
    signal = "systemctl kill --kill-whom=main ssh --signal"
    wait = "until rm /tmp/resume; do sleep 0.1; done"
    hosts.on("n3", f"{signal} STOP; systemd-run -q sh -c '{wait}; {signal} CONT'")
    words = ("-i", "found.yml") if has_inventory else hosts.addresses.values()
    result = audit(hosts, *words, "-T", "4", code=4)
    Path(f"/proc/{sandbox.load(hosts.fleet.name).hosts[2].init_pid}/root/tmp/resume").touch()
    assert hosts.addresses["n3"] in result.facts.errors[0]
    assert "not-started-at-boot" in findings_of(result)
    assert "node-down" not in result.passed or not has_inventory
    assert not result.fails


def test_a_host_that_hangs_after_the_login_is_tried_only_once(hosts: Hosts) -> None:
    hosts.on(
        "n3", "echo 'rm /etc/ssh/sshrc; sleep 60' >/etc/ssh/sshrc"
    )  # only the next login hangs
    result = audit(hosts, "-i", "found.yml", "-T", "4", code=4)
    assert hosts.addresses["n3"] in result.facts.errors[0]
    assert "not-started-at-boot" in findings_of(result)


def test_a_stopped_node_is_a_finding(hosts: Hosts) -> None:
    hosts.on("n3", "systemctl stop etcd")
    result = audit(hosts, "-i", "found.yml", code=3)
    assert findings_of(result)["node-down"].nodes == (hosts.addresses["n3"],)
    assert result.facts.errors == ()
    discovered = audit(hosts, *hosts.addresses.values(), code=3)  # the absent voter is critical
    assert "run on none of these hosts: n3" in discovered.facts.errors[0]
