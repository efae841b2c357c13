"""Audits leave no mark on ZooKeeper, and its data and service survive the advised fixes."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

from tests.audit.helpers import findings_of
from tests.e2e.by_hand.hosts import empty_hosts
from tests.e2e.conftest import only_in_soak
from tests.products.audited_hosts import assert_passes, audit
from tests.products.no_mark import assert_audits_leave_no_mark
from tests.products.quoted import quoted
from tests.products.zookeeper.test_proofs import CLIENT, DATA, MODE, STOP, restart, roles, znodes
from tests.requirements import need

if TYPE_CHECKING:
    from collections.abc import Iterator

    from tests.e2e.by_hand.hosts import Hosts

pytestmark = pytest.mark.hosts

FILE, C_CLIENT = "/etc/zk/zoo.cfg", "/usr/lib/zookeeper/bin/cli_mt"
# Leaked connections would reach maxClientCnxns.
SETTINGS = f"""\
tickTime=2000
initLimit=10
syncLimit=5
dataDir={DATA}
clientPort=2181
maxClientCnxns=3
maxSessionTimeout=6000
forceSync=no
preAllocSize=1024
admin.enableServer=false
4lw.commands.whitelist=*
secureClientPort=2281
serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory
ssl.keyStore.location=/etc/zk/server.pem
ssl.trustStore.location=/etc/zk/ca.crt
ssl.trustStore.type=PEM
"""
JARS = ("zookeeper", "netty-codec", "netty-resolver", "netty-transport-native-unix-common")
UNIT = f"""\
[Service]
User=zookeeper
ExecStart=/usr/bin/java -Xmx128m -XX:+UseSerialGC -XX:TieredStopAtLevel=1 \
-cp {":".join(f"/usr/share/java/{jar}.jar" for jar in JARS)} \
org.apache.zookeeper.server.quorum.QuorumPeerMain {FILE}
"""
POSITION = MODE.replace("grep Mode:", "grep -E 'Zxid|Node count'")
MODE_OVER_TLS = """echo srvr | timeout 10 openssl s_client -quiet -connect 127.0.0.1:2281 \
-cert /etc/zk/server.pem 2>/dev/null | grep Mode:"""
RENAME = f"mv {DATA}/version-2 $(mktemp -d {DATA}/old.XXXX)"


@pytest.fixture(scope="module")
def hosts(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Hosts]:
    need(C_CLIENT)
    with empty_hosts(tmp_path_factory.mktemp("zookeeper"), "zk-fix") as made:
        made.give_certificates("/etc/zk", "zookeeper", days=90)
        servers = [f"server.{host[1]}={made.addresses[host]}:2888:3888\n" for host in made]
        for host in made:
            made.put(host, FILE, SETTINGS + "".join(servers))
            made.put(host, "/etc/systemd/system/zookeeper.service", UNIT)
            made.on(host, "cd /etc/zk; cat server.key server.crt >server.pem")
            made.on(
                host, f"install -d -o zookeeper {DATA}; cd {DATA}; rm -f myid; echo {host[1]} >myid"
            )
            made.on(host, "systemctl daemon-reload; systemctl start zookeeper")
        for host in made:
            made.until(host, MODE)
        output = made.init()
        assert output.code == 0, output.text
        made.on("n1", f"{CLIENT} 'create /orders' 2>&1")
        yield made


def fix_for(hosts: Hosts, rule: str) -> str:
    return findings_of(audit(hosts.fleet))[rule].fix


def assert_serves(hosts: Hosts, *names: str) -> None:
    """Read the user's znode in a new session. Creating a session is a replicated write."""
    for host in names or hosts:
        hosts.until(host, f"{MODE} && {CLIENT} 'ls /' 2>&1 | grep -w orders", 90)


def rolling_restart(hosts: Hosts, while_stopped: str, *, keeps_quorum: bool = True) -> None:
    """Follow `restart_procedure`."""
    leader, followers = roles(hosts)
    for host in (*followers, leader):
        hosts.on(host, STOP)
        if keeps_quorum:
            assert_serves(hosts, *(other for other in hosts if other != host))
        restart(hosts, host, after=while_stopped)
        assert_serves(hosts)


def test_audits_leave_no_mark(hosts: Hosts) -> None:
    def snapshot() -> object:
        return [hosts.on(host, f"{POSITION} && {MODE_OVER_TLS}") for host in hosts]

    assert_passes(hosts.fleet, "certificate-expiry")
    # The end of an earlier session would be a write.
    hosts.until(roles(hosts)[0], MODE.replace("srvr", "mntr").replace("Mode:", "global_sessions.0"))
    assert_audits_leave_no_mark(hosts.fleet, snapshot)
    assert_serves(hosts)


@only_in_soak
def test_root_does_not_run_a_client_that_the_servers_user_can_change(hosts: Hosts) -> None:
    for host in hosts:
        hosts.put(host, "/etc/zk/client", f'#!/bin/sh\ntouch /root/ran\nexec {C_CLIENT} "$@"\n')
        hosts.on(host, "chmod +x /etc/zk/client")
    output = hosts.drill("crash", "-e", "zookeeper_client=/etc/zk/client")
    assert "the user zookeeper owns /etc/zk" in output.unwrapped, output.text
    for host in hosts:
        hosts.on(host, "test ! -e /root/ran")


@only_in_soak
def test_deleted_snapshots_are_restored_one_server_at_a_time(hosts: Hosts) -> None:
    for host in hosts:
        hosts.on(host, f"rm {DATA}/version-2/snapshot.*")
    hosts.on(roles(hosts)[0], f"rm {DATA}/version-2/log.*")
    findings = findings_of(audit(hosts.fleet))
    assert len(findings["data-files-rejected"].nodes) == 3
    assert "repair one server at a time" in findings["data-files-rejected"].fix
    assert findings["no-autopurge"].fix.startswith("do not stop any node yet")
    rolling_restart(hosts, RENAME)
    assert_passes(hosts.fleet, "data-files-rejected")
    for host in hosts:  # the data has to be on disk again
        hosts.on(host, STOP)
    restart(hosts, *hosts)
    assert_serves(hosts)


@only_in_soak
def test_a_rolling_restart_applies_the_advised_settings(hosts: Hosts) -> None:
    hosts.on("n2", f"echo maxClientCnxns=60 >>{FILE}")
    findings = findings_of(audit(hosts.fleet))
    rules = ("no-autopurge", "no-force-sync", "pending-changes", "settings-differ")
    assert all("How to restart" in findings[rule].fix for rule in rules)
    purge = quoted(findings["no-autopurge"].fix, "autopurge.purgeInterval")
    unsafe = quoted(findings["no-force-sync"].fix, "forceSync")
    added = f"{purge} syncLimit=2 initLimit=20 maxClientCnxns=60"
    rolling_restart(hosts, f"sed -i /{unsafe}/d {FILE}; printf '%s\\n' {added} >>{FILE}")
    assert {*rules} <= {*audit(hosts.fleet).passed}


@only_in_soak
def test_a_standalone_server_rejoins_after_its_znodes_were_copied(hosts: Hosts) -> None:
    leader, (alone, _) = roles(hosts)
    restart(hosts, alone, after=f"sed -i.good /^server[.]/d {FILE}")
    hosts.on(alone, f"{CLIENT} 'create /diverged' 2>&1; cp {FILE}.good {FILE}")
    assert "copy those znodes" in fix_for(hosts, "standalone-server")
    hosts.on(leader, f"{CLIENT} 'create /diverged' 2>&1")
    restart(hosts, alone, after=RENAME)
    assert {"orders", "diverged"} <= {*znodes(hosts, alone)}


@only_in_soak
def test_a_server_that_will_never_return_is_removed(hosts: Hosts) -> None:
    restart(hosts, *hosts, after=f"echo server.4={hosts.addresses['n1']}:2889:3889 >>{FILE}")
    assert "the ensemble is unavailable until" in fix_for(hosts, "absent-voter")
    rolling_restart(hosts, f"sed -i /^server.4/d {FILE}", keeps_quorum=False)
    assert "absent-voter" not in findings_of(audit(hosts.fleet))
