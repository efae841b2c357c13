"""Redis and Sentinel from Debian's packages, set up as in the Sentinel tutorial and the TLS guide."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

from tests.e2e.by_hand.hosts import empty_hosts
from tests.e2e.conftest import only_in_soak
from tests.requirements import need

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

    from tests.e2e.by_hand.hosts import Hosts

pytestmark = [pytest.mark.hosts, only_in_soak]

SERVER = "\nbind 0.0.0.0\nrequirepass madeup\nmasterauth madeup\nrepl-diskless-sync-delay 0\n"
SENTINEL = """
sentinel monitor orders {master} 6380 2
sentinel auth-pass orders madeup
sentinel down-after-milliseconds orders 5000
sentinel failover-timeout orders 10000
sentinel sentinel-user admin
sentinel sentinel-pass watchword
user default off
user admin on >watchword ~* &* +@all
"""
TLS = """
port 0
tls-port {port}
tls-cert-file /etc/redis/tls/server.crt
tls-key-file /etc/redis/tls/server.key
tls-ca-cert-file /etc/redis/tls/ca.crt
tls-replication yes
"""
TLS_OPTIONS = "--tls --cacert tls/ca.crt --cert tls/server.crt --key tls/server.key"


@pytest.fixture
def hosts(tmp_path: Path) -> Iterator[Hosts]:
    need("redis-sentinel")
    with empty_hosts(tmp_path, "redis") as made:
        for host in made:
            made.on(host, "install -d -o redis -g redis /var/lib/redis /var/log/redis")
        yield made


@pytest.mark.parametrize("tls", [False, True])
def test_sentinels_with_an_acl_user_and_their_own_ports_and_name(
    hosts: Hosts, *, tls: bool
) -> None:
    master, listen = hosts.addresses["n1"], TLS if tls else "\nport {port}\n"
    client = f"cd /etc/redis; redis-cli {TLS_OPTIONS * tls}"
    server = f"{client} -p 6380 -a madeup --no-auth-warning"
    sentinel = f"{client} -p 26380 --user admin --pass watchword --no-auth-warning"
    if tls:
        hosts.give_certificates("/etc/redis/tls", "redis", addresses=False)
    for host in hosts:
        follows = "" if host == "n1" else f"replicaof {master} 6380\n"
        settings = SERVER + follows + listen.format(port=6380)
        hosts.put(host, "/etc/redis/redis.conf", settings, append=True)
        hosts.on(host, "systemctl enable -q --now redis-server")
    hosts.until("n1", f"{server} info replication | grep -c state=online | grep 2")
    for host in hosts:
        settings = SENTINEL.format(master=master) + listen.format(port=26380)
        hosts.on(host, "sed -i '/mymaster/d' /etc/redis/sentinel.conf")
        hosts.put(host, "/etc/redis/sentinel.conf", settings, append=True)
        hosts.on(host, "systemctl enable -q --now redis-sentinel")
    for host in hosts:
        hosts.until(host, f"{sentinel} info sentinel | grep slaves=2,sentinels=3")
    hosts.on("n1", f"{server} set ours 1")

    denied = hosts.init()
    assert denied.code == 4, denied.text
    assert "set redis_password" in denied.text
    hosts.credentials(
        redis_password="madeup", redis_sentinel_user="admin", redis_sentinel_password="watchword"
    )

    def leader() -> str:
        address = hosts.on("n1", f"{sentinel} sentinel get-master-addr-by-name orders").split()[0]
        return next(host for host in hosts if hosts.addresses[host] == address)

    hosts.crash(leader)
    for host in hosts:
        hosts.until(host, f"""[ "$({server} keys '*')" = ours ]""", 30)


def test_redis_cluster_is_refused_by_name(hosts: Hosts) -> None:
    hosts.put("n1", "/etc/redis/redis.conf", "\ncluster-enabled yes\n", append=True)
    hosts.on("n1", "systemctl start redis-server")
    variables = "raft_system=redis raft_service=redis-server"
    by_hand = hosts.fleet.write("by-hand.ini", f"[raft]\n{hosts.addresses['n1']} {variables}\n")
    for output in (hosts.init(), hosts.fleet.run("drill", "crash", "-i", by_hand)):
        assert output.code == 5, output.text
        assert "Redis Cluster" in output.unwrapped
    assert not hosts.fleet.inventory.exists()
