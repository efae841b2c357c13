"""Described products with observers, arbitrators, unusual addresses or several nodes on a host."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING

import pytest

from tests.e2e.conftest import REPOSITORY, only_in_soak
from tests.requirements import need

from .hosts import empty_hosts

if TYPE_CHECKING:
    from pathlib import Path

    from .hosts import Hosts

pytestmark = [pytest.mark.hosts, only_in_soak]

ZOOKEEPER = """\
tickTime=300
initLimit=20
syncLimit=10
dataDir=/var/lib/zookeeper/{id}
clientPort={port}
admin.enableServer=false
4lw.commands.whitelist=srvr,hash
{servers}"""
ZOOKEEPER_UNIT = """\
[Service]
ExecStart=/usr/bin/java -Xmx128m -XX:+UseSerialGC -XX:TieredStopAtLevel=1 \\
  -cp /etc/zookeeper/by-hand:/usr/share/java/slf4j-api.jar:/usr/share/java/slf4j-log4j12.jar:/usr/share/java/log4j-1.2.jar:/usr/share/java/zookeeper.jar \\
  org.apache.zookeeper.server.quorum.QuorumPeerMain /etc/zookeeper/by-hand/{id}.cfg
SuccessExitStatus=143
"""
GALERA = """
wsrep_on = ON
wsrep_provider = /usr/lib/galera/libgalera_smm.so
wsrep_cluster_name = shop
wsrep_cluster_address = gcomm://{members}
wsrep_node_address = {address}
wsrep_provider_options = "gcache.size=16M; gcache.page_size=16M"
binlog_format = row
bind-address = 0.0.0.0
datadir = /var/lib/galera
innodb_buffer_pool_size = 32M
innodb_log_file_size = 8M
"""
REDIS = """\
port {port}
bind {bind}
protected-mode no
dir /var/lib/redis
dbfilename {port}.rdb
appendonly yes
appenddirname {port}
repl-diskless-sync-delay 0
"""
SENTINEL = """\
port {port}
sentinel resolve-hostnames yes
sentinel announce-hostnames yes
sentinel monitor mymaster {master} 2
sentinel down-after-milliseconds mymaster 4000
sentinel failover-timeout mymaster 10000
"""


def passes(hosts: Hosts, drill: str, victim: str = "leader") -> str:
    output = hosts.drill(drill, victim=victim)
    assert output.code == 0, output.text
    return output.unwrapped


def init_and_status(hosts: Hosts, *names: str) -> str:
    output = hosts.fleet.run("init", *(hosts.addresses[name] for name in names or hosts))
    assert output.code == 0, output.text
    output = hosts.fleet.run("status", "-i", hosts.fleet.inventory)
    assert output.code == 0, output.text
    return output.text


def ipv6_addresses(hosts: Hosts) -> dict[str, str]:
    listed = {host: hosts.on(host, "ip -6 -o address show eth0 scope global") for host in hosts}
    if not all(listed.values()):
        pytest.skip("the sandbox has no IPv6")
    return {host: re.findall(r"inet6 (\S+)/", text)[0] for host, text in listed.items()}


def start_unit(hosts: Hosts, host: str, name: str, unit: str) -> None:
    hosts.put(host, f"/etc/systemd/system/{name}.service", unit)
    hosts.on(host, f"systemctl daemon-reload; systemctl start {name}")


def test_a_zookeeper_observer_beside_a_voter_with_peers_on_ipv6(tmp_path: Path) -> None:
    need("/usr/lib/zookeeper/bin/cli_mt")
    layout = {
        1: ("n1", 2181, 2888),
        2: ("n2", 2181, 2888),
        3: ("n3", 2181, 2888),
        4: ("n3", 12000, 7000),
    }
    with empty_hosts(tmp_path, "observer") as hosts:
        ipv6 = ipv6_addresses(hosts)
        servers = "".join(
            f"server.{id_}=[{ipv6[host]}]:{quorum}:{quorum + 1000}{':observer' * (id_ == 4)}\n"
            for id_, (host, _, quorum) in layout.items()
        )
        logging = (REPOSITORY / "roles/zookeeper/templates/log4j.properties").read_text()
        for id_, (host, port, _) in layout.items():
            config = ZOOKEEPER.format(id=id_, port=port, servers=servers)
            hosts.put(host, f"/etc/zookeeper/by-hand/{id_}.cfg", config)
            hosts.put(host, "/etc/zookeeper/by-hand/log4j.properties", logging)
            hosts.put(host, f"/var/lib/zookeeper/{id_}/myid", f"{id_}\n")
            start_unit(hosts, host, f"zk{id_}", ZOOKEEPER_UNIT.format(id=id_))
        for host, port, _ in layout.values():
            hosts.until(
                host,
                f"bash -c 'exec 3<>/dev/tcp/127.0.0.1/{port}; echo srvr >&3; cat <&3' | grep Mode",
            )
        assert re.search(r"-zk4 +alive +zookeeper +learner ", init_and_status(hosts))
        passes(hosts, "crash")
        passes(hosts, "isolate-leader")
        passes(hosts, "a-remove", "learner")


def test_two_galera_nodes_and_an_arbitrator(tmp_path: Path) -> None:
    need("galera_new_cluster", "garbd")
    with empty_hosts(tmp_path, "garbd", "--disk-mb", "1024") as hosts:
        members = ",".join(hosts.addresses.values())
        for host in ("n1", "n2"):
            config = GALERA.format(members=members, address=hosts.addresses[host])
            hosts.put(host, "/etc/mysql/mariadb.conf.d/60-galera.cnf", config, append=True)
            hosts.on(host, "mariadb-install-db --user=mysql --skip-test-db --wsrep-on=OFF")
            hosts.on(host, "galera_new_cluster" if host == "n1" else "systemctl start mariadb")
        hosts.on("n3", f"systemd-run -p WorkingDirectory=/tmp garbd -g shop -a gcomm://{members}")
        hosts.until("n1", """mariadb -Ne "SHOW STATUS LIKE 'wsrep_cluster_size'" | grep 3""")
        assert "the cluster also has 1 arbitrator" in init_and_status(hosts)
        passes(hosts, "crash")
        assert "cannot read its status" in str(hosts.fleet.summary())
        refused = hosts.drill("isolate-leader")
        assert refused.code != 0
        assert "could relay messages around the partition" in refused.unwrapped


def start_redis(hosts: Hosts, host: str, name: str, program: str, config: str) -> None:
    hosts.on(host, "mkdir -p /var/lib/redis")
    hosts.put(host, f"/etc/redis/{name}.conf", config)
    start_unit(
        hosts, host, name, f"[Service]\nExecStart=/usr/bin/{program} /etc/redis/{name}.conf\n"
    )


def test_redis_on_ipv6_with_host_names_and_a_replica_that_is_never_promoted(tmp_path: Path) -> None:
    need("redis-sentinel")
    with empty_hosts(tmp_path, "names") as hosts:
        ipv6 = ipv6_addresses(hosts)
        names = "".join(f"{address} {host}.cache.test\n" for host, address in ipv6.items())
        for host in hosts:
            hosts.put(host, "/etc/hosts", names, append=True)
            config = (
                REDIS.format(port=6379, bind=ipv6[host])
                + f"replica-announce-ip {host}.cache.test\n"
            )
            config += "" if host == "n1" else "replicaof n1.cache.test 6379\n"
            config += "replica-priority 0\n" * (host == "n3")
            start_redis(hosts, host, "cache", "redis-server", config)
        hosts.until("n1", "redis-cli -h n1.cache.test info | grep -c state=online | grep 2")
        for host in hosts:
            config = SENTINEL.format(port=26379, master="n1.cache.test 6379")
            start_redis(hosts, host, "watch", "redis-sentinel", config)
        for host in hosts:
            hosts.until(host, "redis-cli -p 26379 info sentinel | grep slaves=2,sentinels=3")
        assert "cannot become leader of redis: its replica-priority is 0" in init_and_status(hosts)
        passes(hosts, "crash")
        assert hosts.fleet.summary()["failovers"][0]["new_leader"] == hosts.addresses["n2"]
        passes(hosts, "isolate-leader")


def test_three_redis_servers_and_sentinels_on_one_host(tmp_path: Path) -> None:
    need("redis-sentinel")
    with empty_hosts(tmp_path, "instances", "--hosts", "1") as hosts:
        for port in (7000, 6400, 9123):
            config = REDIS.format(port=port, bind="127.0.0.1")
            config += "" if port == 7000 else "replicaof 127.0.0.1 7000\n"
            start_redis(hosts, "n1", f"cache{port}", "redis-server", config)
        hosts.until("n1", "redis-cli -p 7000 info | grep -c state=online | grep 2")
        for port in (5000, 5001, 15000):
            config = SENTINEL.format(port=port, master="127.0.0.1 7000")
            start_redis(hosts, "n1", f"watch{port}", "redis-sentinel", config)
        for port in (5000, 5001, 15000):
            hosts.until("n1", f"redis-cli -p {port} info sentinel | grep slaves=2,sentinels=3")
        init_and_status(hosts)
        passes(hosts, "crash")
        assert hosts.fleet.summary()["failovers"][0]["victim"].endswith("-cache7000")
