"""ZooKeeper with TLS, observers, IPv6, Debian's init script, and the bundled role."""

import re
from pathlib import Path

import pytest

from tests.audit.helpers import findings_of
from tests.e2e.by_hand.hosts import empty_hosts, only
from tests.e2e.client_loop import ZooKeeperServer
from tests.e2e.conftest import only_in_soak, shipped_fleet
from tests.e2e.hardening import Hardening
from tests.e2e.many_kills import check_many_kills
from tests.products.audited_hosts import assert_fit_for_production, audit
from tests.products.no_mark import assert_audits_leave_no_mark
from tests.products.public_layout import check_layout, public_layout
from tests.products.zookeeper.cluster import C_CLIENT, CLIENT_TLS, DATA, SMALL_JVM, Cluster, mode
from tests.requirements import need

SCRIPT = "/etc/init.d/zookeeper"
SETTINGS = "\ndataDir=/var/lib/zookeeper\nclientPort=2182\n"
# Without these jars, Debian 12's ZooKeeper writes no log at all.
DEFAULTS = f"""
JAVA_OPTS="{SMALL_JVM}"
CLASSPATH="$CLASSPATH:/usr/share/java/slf4j-log4j12.jar:/usr/share/java/log4j-1.2.jar"
"""
MODE_OVER_TLS = """echo srvr | timeout 10 openssl s_client -quiet -connect 127.0.0.1:2281 \
-cert /etc/zk/server.pem 2>/dev/null | grep Mode:"""


def test_audits_leave_no_mark_on_a_tls_port(cluster: Cluster) -> None:
    def snapshot() -> object:
        return cluster.snapshot(), [cluster.hosts.on(host, MODE_OVER_TLS) for host in cluster.hosts]

    cluster.restart_with(*CLIENT_TLS, "maxClientCnxns=3")  # leaked connections would reach it
    assert "certificate-expiry" in cluster.audit().passed
    assert_audits_leave_no_mark(cluster.fleet, snapshot)
    cluster.check_user_data()
    cluster.restart_with()


def test_an_observer_is_not_a_voter(cluster: Cluster) -> None:
    n1, n2, n3 = cluster.hosts.addresses.values()
    cluster.restart_with(f"server.3={n3}:2888:3888:observer")
    assert cluster.findings("observer")["quorum-on-one-host"].nodes == (n1, n2)
    cluster.restart_with()


@pytest.mark.spoils_cluster
def test_an_observer_beside_a_voter_with_peers_on_ipv6(cluster: Cluster) -> None:
    listings = cluster.on_each(
        lambda host: cluster.hosts.on(host, "ip -6 -o address show eth0 scope global")
    )
    if not all(listings):
        pytest.skip("the sandbox has no IPv6")
    addresses = [re.findall(r"inet6 (\S+)/", listing)[0] for listing in listings]
    servers = [
        f"server.{number}=[{address}]:2888:3888" for number, address in enumerate(addresses, 1)
    ]
    servers.append(f"server.4=[{addresses[2]}]:7000:8000:observer")
    cluster.restart_with(*servers)
    cluster.start_second_server("n3", 4, 12000, *servers)
    cluster.hosts.until("n3", mode(12000))
    cluster.fleet.inventory.unlink()
    cluster.init()
    status = cluster.fleet.run("status", "-i", cluster.fleet.inventory)
    assert status.code == 0, status.text
    # The voter's unit has the name of the inventory group, so both are named after their ports.
    assert re.search(r"\nzookeeper-12000 +alive +zookeeper +learner ", status.text)
    for drill, victim in {
        "crash": "leader",
        "isolate-leader": "leader",
        "a-remove": "learner",
    }.items():
        output = cluster.drill(drill, victim=victim)
        assert output.code == 0, output.text


def test_an_ensemble_under_an_init_script(tmp_path: Path) -> None:
    need(SCRIPT, C_CLIENT)
    with empty_hosts(tmp_path, "zookeeper") as hosts:
        servers = "".join(
            f"server.{host[1]}={address}:2889:3889\n" for host, address in hosts.addresses.items()
        )
        for host in hosts:
            hosts.put(host, SCRIPT, Path(SCRIPT).read_text())  # sandbox hosts hide init scripts
            hosts.put(host, "/etc/default/zookeeper", DEFAULTS, append=True)
            hosts.put(host, "/etc/zookeeper/conf/zoo.cfg", SETTINGS + servers, append=True)
            hosts.on(
                host, "install -d -o zookeeper /var/lib/zookeeper; rm -f /var/lib/zookeeper/myid"
            )
            hosts.put(host, "/var/lib/zookeeper/myid", f"{host[1]}\n")
            hosts.on(host, f"chmod +x {SCRIPT}; systemctl daemon-reload; systemctl start zookeeper")
        for host in hosts:
            hosts.until(host, mode(2182))
        hosts.crash(lambda: only(hosts, lambda host: "leader" in hosts.on(host, mode(2182))))
        listing = hosts.on("n1", f"{C_CLIENT} -h 127.0.0.1:2182 -c 'ls /' 2>&1")
        assert "zookeeper" in listing
        assert "raftfleet" not in listing
        result = audit(hosts.fleet)
        assert result.unchecked_in_scope == ()
        warnings = {"no-autopurge", "not-started-at-boot", "not-restarted-after-crash"}
        assert warnings <= findings_of(result).keys()
        assert {"unit-cannot-start", "start-would-fail", "start-at-risk"} <= {*result.passed}
        assert {"invalid-configuration", "missing-file", "config-file-changed"} <= {*result.passed}
        hosts.on("n1", "update-rc.d zookeeper defaults; systemctl daemon-reload")
        # With another `java` on the PATH, the audit cannot be certain that the start would fail.
        hosts.on("n1", "rm -f /usr/bin/java /usr/local/bin/java")
        findings = findings_of(audit(hosts.fleet))
        assert findings["start-would-fail"].items == ("/usr/bin/java",)
        assert hosts.addresses["n1"] not in findings["not-started-at-boot"].nodes


def test_the_bundled_role(tmp_path: Path) -> None:
    need(C_CLIENT)
    with shipped_fleet(tmp_path, "zookeeper") as fleet:
        assert_fit_for_production(fleet)
        output = fleet.run("drill", "crash", "-i", fleet.inventory, "-e", "victim=leader")
        assert output.code == 0, output.text


@only_in_soak
def test_failover_times_agree_with_an_independent_client(tmp_path: Path) -> None:
    need(C_CLIENT)
    with shipped_fleet(tmp_path, "zookeeper", zookeeper_tick_time=200) as fleet:
        check_many_kills(fleet, ZooKeeperServer, times=10)


def test_the_public_layout(tmp_path) -> None:
    (newest := Cluster("3.9")).install()
    with public_layout(tmp_path, "zookeeper", jars=newest._jars) as hosts:
        check_layout(hosts, "no-autopurge")


def test_sudo_reads_the_epoch_from_a_private_data_directory(tmp_path) -> None:
    cluster = Cluster(Cluster.RELEASES[0])
    cluster.install()
    hardening = Hardening(Cluster.HARDENING.client_ports, Cluster.HARDENING.peer_ports)
    with empty_hosts(tmp_path, "zookeeper", hardening=hardening) as cluster.hosts:
        cluster.start()
        cluster.on_each(lambda host: cluster.hosts.on(host, f"chmod 700 {DATA}"))
        cluster.hosts.crash(cluster.leader)
