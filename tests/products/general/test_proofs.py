"""The audit rules for every product, on Debian's etcd under systemd.

Each proof plants a weakness, sees the finding, causes the event and sees the damage. It then applies
the fix and sees both disappear.
"""

from __future__ import annotations

import json
import subprocess
from concurrent.futures import ThreadPoolExecutor
from typing import TYPE_CHECKING

import pytest

from tests.audit.helpers import findings_of, run_audit
from tests.e2e.by_hand.hosts import empty_hosts
from tests.e2e.conftest import only_in_soak
from tests.products.etcd.test_layouts import start_etcd
from tests.requirements import need

if TYPE_CHECKING:
    from collections.abc import Iterator

    from raftfleet.journal.audit import Audit
    from tests.e2e.by_hand.hosts import Hosts

pytestmark = pytest.mark.hosts

ALL, TWO = ("n1", "n2", "n3"), ("n2", "n3")
DATA, DROP_IN = "/var/lib/etcd", "/etc/systemd/system/etcd.service.d/test.conf"
RELOAD = "systemctl daemon-reload"
STOP = "systemctl stop etcd; systemctl reset-failed"
RESTART = f"{STOP}; systemctl start --no-block etcd"
# Sandbox hosts cannot reboot. This stops the node, drops what a reboot drops, and starts the default target.
REBOOT = (
    f"{STOP}; umount -q {DATA}; rm -rf /run/systemd/system/*; {RELOAD}; mount -a;"
    "systemctl start --no-block default.target"
)
SNAPSHOT = """
find /etc /opt /root /home /tmp /var/tmp /dev/shm /run/raftfleet /run/systemd/system -xdev -printf '%p %s %T@\\n' 2>&1 | sort
find /var/lib /run/lock -xdev | sort
etcdctl get '' --prefix; etcdctl lease list
systemctl list-units --type=service --plain --no-legend | tr -s ' '
systemctl show -p MainPID,NRestarts etcd
ps -e -o comm= | grep -vxE 'sshd.*|ps|sh|bash|grep|sort|uniq' | sort | uniq -c
etcdctl endpoint status -w fields | grep -E 'Revision|RaftTerm'
"""


class Etcd:
    """Runs commands and audits on the cluster."""

    def __init__(self, hosts: Hosts) -> None:
        self.hosts = hosts

    def on(self, names: tuple[str, ...], line: str, *, check: bool = True) -> list[str]:
        def run(name: str) -> str:
            ssh = ["ssh", "-F", "ssh_config", self.hosts.addresses[name], line]
            result = subprocess.run(
                ssh, cwd=self.hosts.fleet.folder, capture_output=True, text=True, check=False
            )
            assert result.returncode == 0 or not check, f"{name}: {line}\n{result.stderr}"
            return result.stdout.strip()

        with ThreadPoolExecutor() as pool:
            return list(pool.map(run, names))

    def audit(self, *options: str) -> Audit:
        return run_audit(self.hosts.fleet, "-i", "found.yml", *options)

    def audit_without_changes(self, *options: str) -> Audit:
        def snapshot() -> set[tuple[str, str]]:
            hosts = zip(ALL, self.on(ALL, SNAPSHOT), strict=True)
            return {(host, line) for host, text in hosts for line in text.splitlines()}

        self.await_writes()
        before = snapshot()
        assert ("n1", "value") in before
        audit = self.audit(*options)
        assert not (changes := snapshot() ^ before), "\n".join(map(str, sorted(changes)))
        return audit

    def assert_critical(self, rule: str, *options: str) -> None:
        audit = self.audit(*options)
        assert rule in findings_of(audit), (audit.findings, audit.unchecked)
        assert findings_of(audit)[rule].critical

    def assert_passes(self, rule: str, *options: str) -> None:
        audit = self.audit(*options)
        assert rule in audit.passed, (audit.findings, audit.unchecked)

    def assert_outage(self) -> None:
        write = "etcdctl --command-timeout 4s put key value"
        assert self.on(("n1",), write, check=False) != ["OK"]

    def await_writes(self, names: tuple[str, ...] = ALL) -> None:
        write = "etcdctl --command-timeout 1s put key value"
        wait = f"timeout 40 sh -c 'until {write}; do sleep 0.2; done' 2>/dev/null"
        self.on(names, f"{wait} || {{ journalctl -u etcd -n 15 >&2; false; }}")


@pytest.fixture(scope="module")
def etcd(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Etcd]:
    need("etcd")
    with empty_hosts(tmp_path_factory.mktemp("general"), "general") as hosts:
        start_etcd(hosts)
        assert hosts.init("-o", "found.yml").code == 0
        cluster = Etcd(hosts)
        # An unprivileged `systemctl` would activate D-Bus, which is always running on a real host.
        cluster.on(ALL, f"mkdir -p $(dirname {DROP_IN}); {RELOAD}; systemctl start dbus")
        cluster.on(
            ALL, "useradd -mp '*' auditor; cp -rL ~/.ssh ~auditor; chown -R auditor ~auditor"
        )
        yield cluster


def drop_in(*lines: str) -> str:
    return f"printf '%s\\n' '[Service]' {' '.join(map(repr, lines))} >{DROP_IN}; {RELOAD}"


def test_an_audit_changes_nothing_and_checks_every_rule(etcd: Etcd) -> None:
    audit = etcd.audit_without_changes()
    assert audit.unchecked == ()
    assert {"data-not-mounted-at-boot", "not-started-at-boot", "clocks-differ"} <= {*audit.passed}
    assert not audit.fails


def test_an_unprivileged_login_passes_no_rule_that_it_cannot_check(etcd: Etcd) -> None:
    audit = etcd.audit_without_changes("-e", "ansible_user=auditor")
    needs = {unchecked.rule: unchecked.needs for unchecked in audit.unchecked}
    assert "root" in needs["open-files"]
    assert "root" in needs["binary-replaced"]
    assert needs.keys().isdisjoint(audit.passed)
    assert {"not-started-at-boot", "data-not-mounted-at-boot", "disk-space"} <= {*audit.passed}
    assert {finding.kind for finding in audit.findings}.isdisjoint(
        {"placement", "return", "restart"}
    )


@only_in_soak
def test_hidden_files_and_processes_are_not_checked(etcd: Etcd) -> None:
    private = "install -d -m 700 /etc/private; touch /etc/private/env"
    files = drop_in("EnvironmentFile=/etc/private/env", "ExecStartPre=/etc/passwd")
    etcd.on(("n1",), f"{private}; {files}")
    etcd.on(("n2",), "mount -o remount,hidepid=2 /proc")
    audit = etcd.audit("-e", "ansible_user=auditor")
    etcd.on(("n1",), UNDO)
    etcd.on(("n2",), "mount -o remount,hidepid=0 /proc")
    n1, n2, _ = etcd.hosts.addresses.values()
    unchecked = {(entry.rule, entry.nodes) for entry in audit.unchecked if "root" in entry.needs}
    assert ("unit-cannot-start", (n1,)) in unchecked
    assert any(rule == "pending-changes" and n2 in nodes for rule, nodes in unchecked)
    assert "node-down" in audit.passed
    (evidence,) = findings_of(audit)["unit-cannot-start"].evidence
    assert evidence.text == "/etc/passwd (ExecStartPre= of etcd.service) is not executable"


@only_in_soak
def test_boot_and_restart_are_read_from_what_systemd_would_do(etcd: Etcd) -> None:
    units = "/etc/systemd/system"
    unlink = f"rm {units}/multi-user.target.wants/etcd.service"
    parent = r"[Unit]\nWants=etcd.service\n[Install]\nWantedBy=multi-user.target\n"
    etcd.on(("n1",), f"{drop_in('RestartPreventExitStatus=SIGKILL')}; {unlink}")
    etcd.on(
        ("n2",), f"{unlink}; printf '{parent}' >{units}/app.target; systemctl enable app.target"
    )
    etcd.on(("n3",), f"{unlink}; systemctl enable --runtime etcd; echo '[Service]' >{DROP_IN}")
    etcd.on(("n2",), drop_in("SuccessExitStatus=SIGKILL", "[Unit]", "Requires=gone.service"))
    findings = findings_of(etcd.audit())
    etcd.on(
        ALL, f"rm -rf {DROP_IN} {units}/app.target /run/systemd/system/*; systemctl enable etcd"
    )
    n1, n2, n3 = etcd.hosts.addresses.values()
    assert findings["unit-cannot-start"].nodes == (n2,)
    assert findings["not-started-at-boot"].nodes == (n1, n3)
    assert findings["not-restarted-after-crash"].nodes == (n1, n2)
    assert n3 in findings["unit-changed"].nodes


KEY_FILES = "Environment=ETCD_PEER_CERT_FILE=/etc/gone.crt ETCD_PEER_KEY_FILE=/etc/gone.key"
TLS_PEERS = "sed -i '/LISTEN_PEER/s,http:,https:,' /etc/default/etcd"
UNDO = f"rm -f {DROP_IN}; sed -i s,https:,http:, /etc/default/etcd; {RELOAD}"
DISK = f"{STOP}; mv {DATA} /opt/disk; install -d -o etcd {DATA}"
STALE_FSTAB_ON_N3 = f"[ $(hostname) != n3 ] || echo '/opt/gone {DATA} none bind,nofail' >/etc/fstab"
WEAKNESSES = {  # how to plant it, the event, and the fix
    "not-started-at-boot": ("systemctl disable etcd", REBOOT, "systemctl enable etcd"),
    "unit-cannot-start": (drop_in("EnvironmentFile=/etc/gone"), RESTART, UNDO),
    "missing-file": (f"{TLS_PEERS}; {drop_in(KEY_FILES)}", RESTART, UNDO),
    "missing-configuration": (
        drop_in("Environment=DAEMON_ARGS=--config-file=/etc/gone.yml"),
        RESTART,
        UNDO,
    ),
    "invalid-configuration": (drop_in("Environment=DAEMON_ARGS=--no-such=1"), RESTART, UNDO),
    "data-not-writable": (f"chown -R root {DATA}", RESTART, f"chown -R etcd {DATA}"),
    "data-not-mounted-at-boot": (
        f"{DISK}; mount --bind /opt/disk {DATA}; systemctl start etcd; {STALE_FSTAB_ON_N3}",
        REBOOT,
        f"echo '/opt/disk {DATA} none bind' >/etc/fstab",
    ),
}


@only_in_soak
@pytest.mark.parametrize(
    "rule", [pytest.param(rule, marks=pytest.mark.proves("all", rule)) for rule in WEAKNESSES]
)
def test_two_nodes_do_not_return(etcd: Etcd, rule: str) -> None:
    plant, event, fix = WEAKNESSES[rule]
    etcd.on(TWO, plant)
    try:
        etcd.await_writes()
        etcd.assert_critical(rule)
        etcd.on(TWO, event)
        etcd.assert_outage()
    finally:
        etcd.on(TWO, f"{fix}; {event}")
        etcd.await_writes()
    etcd.assert_passes(rule)


@only_in_soak
@pytest.mark.proves("all", "node-down", "quorum-in-one-zone")
def test_the_loss_of_two_nodes(etcd: Etcd) -> None:
    def zones(*names: str) -> None:
        (etcd.hosts.fleet.folder / "host_vars").mkdir(exist_ok=True)
        for address, zone in zip(etcd.hosts.addresses.values(), names, strict=True):
            etcd.hosts.fleet.write(f"host_vars/{address}.yml", f"raft_zone: {zone}\n")

    zones("a", "b", "b")
    etcd.assert_critical("quorum-in-one-zone")
    etcd.on(("n3",), STOP)
    etcd.assert_critical("node-down")
    etcd.on(("n2",), STOP)  # one more crash, and all of zone b
    etcd.assert_outage()
    zones("a", "b", "c")
    etcd.on(TWO, RESTART)
    etcd.await_writes()
    assert {"node-down", "quorum-in-one-zone"} <= {*etcd.audit().passed}
    etcd.on(("n2",), STOP)
    etcd.await_writes(("n1",))
    etcd.on(("n2",), RESTART)
    etcd.await_writes()


@only_in_soak
@pytest.mark.proves("all", "certificate-expiry")
def test_a_certificate_expires(etcd: Etcd) -> None:
    # `openssl ca` is the only command of OpenSSL 3.0 that takes an exact expiry time.
    def issue(lifetime: str) -> None:
        config = (
            r"[ca]\ndefault_ca=c\n[c]\ndatabase=index\nserial=serial\npolicy=p\n[p]\nCN=supplied\n"
        )
        etcd.on(
            ("n1",),
            f"set -e; mkdir -p /opt/tls; cd /opt/tls; printf '{config}' >config; : >index;"
            "openssl req -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=localhost"
            " -keyout key -out request; openssl ca -batch -config config -selfsign -keyfile key"
            " -in request -out crt -outdir . -md sha256 -rand_serial -notext"
            f" -enddate $(date -ud '{lifetime}' +%y%m%d%H%M%SZ); chown -R etcd .; {RESTART}",
        )
        etcd.on(("n1",), f"timeout 15 sh -c 'until {request}; do sleep 0.2; done'")

    request = "curl --noproxy localhost -sf --cacert /opt/tls/crt https://localhost:2381/health"
    files = "ETCD_CERT_FILE=/opt/tls/crt ETCD_KEY_FILE=/opt/tls/key"
    listen = "sed -i '/LISTEN_CLIENT/s|$|,https://127.0.0.1:2381|' /etc/default/etcd"
    etcd.on(("n1",), f"{listen}; {drop_in(f'Environment={files}')}")
    issue("20 seconds")
    etcd.assert_critical("certificate-expiry")
    etcd.on(("n1",), "while openssl x509 -checkend 0 -in /opt/tls/crt; do sleep 0.5; done")
    assert etcd.on(("n1",), f"{request}; echo $?") == ["60"]  # curl rejects the certificate
    issue("90 days")
    etcd.assert_passes("certificate-expiry")


@only_in_soak
@pytest.mark.proves("all", "data-lost-at-reboot")
def test_a_reboot_empties_data_in_memory(etcd: Etcd) -> None:
    def survives_reboot() -> bool:
        etcd.await_writes()
        etcd.on(("n1",), "etcdctl put precious 1")
        etcd.on(ALL, STOP)
        etcd.on(ALL, REBOOT)
        etcd.await_writes()
        return etcd.on(("n1",), "etcdctl get precious --print-value-only") == ["1"]

    etcd.on(ALL, f"{STOP}; echo 'tmpfs {DATA} tmpfs size=400m' >/etc/fstab")
    etcd.on(ALL, REBOOT)
    etcd.await_writes()
    etcd.assert_critical("data-lost-at-reboot")
    assert not survives_reboot()
    etcd.on(ALL, f"{STOP}; : >/etc/fstab; umount {DATA}; rm -rf {DATA}/*")
    etcd.on(ALL, REBOOT)
    assert survives_reboot()
    etcd.assert_passes("data-lost-at-reboot")


@only_in_soak
@pytest.mark.proves("all", "quorum-on-one-host")
def test_a_cluster_of_two_voters_does_not_survive_a_host(etcd: Etcd) -> None:
    def change_members(command: str) -> None:  # etcd refuses it until all members are stable
        etcd.on(("n1",), f"timeout 30 sh -c 'until etcdctl member {command}; do sleep 0.5; done'")

    members = json.loads(etcd.on(("n1",), "etcdctl member list -w json")[0])["members"]
    third = next(member for member in members if member["name"] == "n3")
    change_members(f"remove {third['ID']:x}")
    etcd.on(("n3",), f"{STOP}; rm -rf {DATA}/*")
    etcd.await_writes(("n1", "n2"))
    etcd.assert_critical("quorum-on-one-host")
    etcd.on(("n2",), STOP)
    etcd.assert_outage()
    etcd.on(("n2",), RESTART)
    change_members(f"add n3 --peer-urls {third['peerURLs'][0]}")
    etcd.on(("n3",), f"{drop_in('Environment=ETCD_INITIAL_CLUSTER_STATE=existing')}; {RESTART}")
    etcd.await_writes()
    etcd.assert_passes("quorum-on-one-host")
    etcd.on(("n2",), STOP)
    etcd.await_writes(("n1",))
