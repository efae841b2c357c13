"""Redis with TLS, other ports and addresses, the bundled role, and Sentinels on separate hosts."""

import re
from collections.abc import Iterator
from dataclasses import replace
lazy from pathlib import Path

import pytest
import yaml

from tests.e2e.by_hand.hosts import Hosts, empty_hosts
from tests.e2e.client_loop import RedisServer
from tests.e2e.conftest import REPOSITORY, Fleet, only_in_soak
from tests.e2e.many_kills import check_many_kills
from tests.e2e.test_existing_cluster import on
from tests.e2e.test_planted_defects import ALONE, violated
from tests.products.audited_hosts import assert_fit_for_production
from tests.products.public_layout import check_layout, public_layout
from tests.products.redis.cluster import (
    CERTIFICATES,
    Cluster,
    redis_from_role,
    redis_pair,
    start_redis,
)
from tests.requirements import need

SENTINEL_WITH_USER = """
sentinel monitor orders {master} 6380 2
sentinel auth-pass orders madeup
sentinel down-after-milliseconds orders 5000
sentinel failover-timeout orders 10000
sentinel sentinel-user admin
sentinel sentinel-pass watchword
user default off
user admin on >watchword ~* &* +@all
"""
TLS = CERTIFICATES + "port 0\ntls-port {port}\ntls-replication yes\n"
TLS_OPTIONS = "--tls --cacert tls/ca.crt --cert tls/server.crt --key tls/server.key"
OWN_SERVER = """\
port {port}
bind {bind}
protected-mode no
dir /var/lib/redis
dbfilename {port}.rdb
appendonly yes
appenddirname {port}
repl-diskless-sync-delay 0
"""
OWN_SENTINEL = """\
port {port}
sentinel resolve-hostnames yes
sentinel announce-hostnames yes
sentinel monitor mymaster {master} 2
sentinel down-after-milliseconds mymaster 4000
sentinel failover-timeout mymaster 10000
"""
HOSTS = ("n1", "n2", "n3")
ROLE_CLI = "redis-cli -a sandbox-password --no-auth-warning"
FAILOVERS = 10
FOLLOW = """
- shell: redis-cli REPLICAOF {{ hostvars[raft.leader].ansible_host }} 6379
  when: inventory_hostname == killed.node
"""
"""Tasks that demote a restarted leader immediately. The Sentinels would take about 10 s."""


@pytest.fixture
def hosts(tmp_path: Path) -> Iterator[Hosts]:
    need("redis-sentinel")
    with empty_hosts(tmp_path, "redis") as made:
        yield made


@pytest.mark.parametrize("tls", [False, True])
def test_sentinels_with_an_acl_user_and_their_own_ports_and_name(
    hosts: Hosts, *, tls: bool
) -> None:
    listen = TLS if tls else "\nport {port}\n"
    client = f"cd /etc/redis; redis-cli {TLS_OPTIONS * tls}"
    server = f"{client} -p 6380 -a madeup --no-auth-warning"
    sentinel = f"{client} -p 26380 --user admin --pass watchword --no-auth-warning"
    if tls:
        hosts.give_certificates("/etc/redis/tls", "redis", addresses=False)
    start_redis(
        hosts,
        "requirepass madeup\nmasterauth madeup\n" + listen.format(port=6380),
        SENTINEL_WITH_USER + listen.format(port=26380),
        port=6380,
        cli=server,
        sentinel_cli=sentinel,
    )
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
    hosts.on("n1", "install -d -o redis -g redis /var/lib/redis /var/log/redis")
    hosts.on("n1", "systemctl start redis-server")
    variables = "raft_system=redis raft_service=redis-server"
    by_hand = hosts.fleet.write("by-hand.ini", f"[raft]\n{hosts.addresses['n1']} {variables}\n")
    for output in (hosts.init(), hosts.fleet.run("drill", "crash", "-i", by_hand)):
        assert output.code == 5, output.text
        assert "Redis Cluster" in output.unwrapped
    assert not hosts.fleet.inventory.exists()


def init_and_status(hosts: Hosts) -> str:
    output = hosts.init()
    assert output.code == 0, output.text
    output = hosts.fleet.run("status", "-i", hosts.fleet.inventory)
    assert output.code == 0, output.text
    return output.text


def ipv6_addresses(hosts: Hosts) -> dict[str, str]:
    listed = {host: hosts.on(host, "ip -6 -o address show eth0 scope global") for host in hosts}
    if not all(listed.values()):
        pytest.skip("the sandbox has no IPv6")
    return {host: re.findall(r"inet6 (\S+)/", text)[0] for host, text in listed.items()}


def start_instance(hosts: Hosts, host: str, name: str, program: str, config: str) -> None:
    unit = f"[Service]\nExecStart=/usr/bin/{program} /etc/redis/{name}.conf\n"
    hosts.put(host, f"/etc/redis/{name}.conf", config)
    hosts.put(host, f"/etc/systemd/system/{name}.service", unit)
    hosts.on(host, f"mkdir -p /var/lib/redis; systemctl daemon-reload; systemctl start {name}")


def assert_passes(fleet: Fleet, drill: str, *options: str) -> None:
    victim = () if drill == "d-rolling" else ("-e", "victim=leader")
    options = ("-i", str(fleet.inventory), *victim, *options)
    output = fleet.run("drill", drill, *options, timeout=300)
    assert output.code == 0, output.text


def test_redis_on_ipv6_with_host_names_and_a_replica_that_is_never_promoted(tmp_path: Path) -> None:
    need("redis-sentinel")
    with empty_hosts(tmp_path, "names") as hosts:
        ipv6 = ipv6_addresses(hosts)
        names = "".join(f"{address} {host}.cache.test\n" for host, address in ipv6.items())
        for host in hosts:
            hosts.put(host, "/etc/hosts", names, append=True)
            config = (
                OWN_SERVER.format(port=6379, bind=ipv6[host])
                + f"replica-announce-ip {host}.cache.test\n"
            )
            config += "" if host == "n1" else "replicaof n1.cache.test 6379\n"
            config += "replica-priority 0\n" * (host == "n3")
            start_instance(hosts, host, "cache", "redis-server", config)
        hosts.until("n1", "redis-cli -h n1.cache.test info | grep -c state=online | grep 2")
        for host in hosts:
            config = OWN_SENTINEL.format(port=26379, master="n1.cache.test 6379")
            start_instance(hosts, host, "watch", "redis-sentinel", config)
        for host in hosts:
            hosts.until(host, "redis-cli -p 26379 info sentinel | grep slaves=2,sentinels=3")
        assert "cannot become leader of redis: its replica-priority is 0" in init_and_status(hosts)
        assert_passes(hosts.fleet, "crash")
        assert hosts.fleet.summary()["failovers"][0]["new_leader"] == hosts.addresses["n2"]
        assert_passes(hosts.fleet, "isolate-leader", "--max-data-loss=5m")


def test_three_redis_servers_and_sentinels_on_one_host(tmp_path: Path) -> None:
    need("redis-sentinel")
    with empty_hosts(tmp_path, "instances", "--hosts", "1") as hosts:
        for port in (7000, 6400, 9123):
            config = OWN_SERVER.format(port=port, bind="127.0.0.1")
            config += "" if port == 7000 else "replicaof 127.0.0.1 7000\n"
            start_instance(hosts, "n1", f"cache{port}", "redis-server", config)
        hosts.until("n1", "redis-cli -p 7000 info | grep -c state=online | grep 2")
        for port in (5000, 5001, 15000):
            config = OWN_SENTINEL.format(port=port, master="127.0.0.1 7000")
            start_instance(hosts, "n1", f"watch{port}", "redis-sentinel", config)
        for port in (5000, 5001, 15000):
            hosts.until("n1", f"redis-cli -p {port} info sentinel | grep slaves=2,sentinels=3")
        init_and_status(hosts)
        assert_passes(hosts.fleet, "crash")
        assert hosts.fleet.summary()["failovers"][0]["victim"] == "cache7000"


@pytest.fixture(scope="class")
def deployed(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Fleet]:
    with redis_from_role(tmp_path_factory.mktemp("redis")) as fleet:
        yield fleet


class TestBundledRole:
    """The bundled role and inventory, with `raft_commands` in place of systemd."""

    @pytest.mark.parametrize(
        ("drill", "command", "problem"),
        [
            ("switchover", {"sentinel": "PING"}, "accepted, but n\\d is still the leader"),
            ("switchover", {"sentinel": "SENTINEL FAILOVER other"}, "No such master"),
            ("maintenance", {"redis": "PING"}, "did not report completion"),
            ("maintenance", {"redis": "BGREWRITEAOF now"}, "wrong number of arguments"),
        ],
    )
    def test_a_command_that_does_nothing_or_returns_an_error_fails_its_drill(
        self, deployed: Fleet, drill: str, command: dict[str, str], problem: str
    ) -> None:
        description = yaml.safe_load(
            (REPOSITORY / "raftfleet/products/redis/description.yml").read_text()
        )
        section = description[drill].get("bgrewriteaof", description[drill])
        section |= {"ask": command, "acknowledged": "answer == '+PONG'"}
        inventory = yaml.safe_load(deployed.inventory.read_text())
        inventory["all"]["vars"]["raft_system"] = description | {"name": "redis"}
        planted = replace(
            deployed,
            inventory=deployed.write("planted.yml", yaml.safe_dump(inventory, sort_keys=False)),
        )
        assert violated(planted, drill, ("-e", "within=3")) == {f"{drill}-completes"}
        assert any(
            re.search(problem, finding["message"]) for finding in deployed.summary()["findings"]
        )

    def test_servers_and_sentinels_require_a_password(self, deployed: Fleet) -> None:
        for port in (6379, 26379):
            assert on(deployed, "n1", f"redis-cli -p {port} PING").startswith("NOAUTH")

    def test_a_rolling_restart_passes(self, deployed: Fleet) -> None:
        assert_passes(deployed, "d-rolling")

    @only_in_soak
    def test_failover_times_agree_with_an_independent_client(self, deployed: Fleet) -> None:
        check_many_kills(deployed, RedisServer, FAILOVERS, started=FOLLOW)

    def test_a_leader_that_accepts_writes_while_partitioned_is_detected(
        self, deployed: Fleet
    ) -> None:
        """According to the inventory, a leader without replicas rejects writes."""
        for host in HOSTS:
            on(deployed, host, f"{ROLE_CLI} CONFIG SET min-replicas-to-write 0")
        checks = violated(deployed, "isolate-follower", ("-e", "victim=leader"))
        assert {"split-brain", ALONE} <= checks

    def test_write_loss_that_the_configuration_allows_passes_within_a_limit(
        self, deployed: Fleet
    ) -> None:
        """The setting is read from the servers, because the inventory omits it."""
        hosts = yaml.safe_load(deployed.inventory.read_text())
        del hosts["all"]["vars"]["redis_min_replicas"]
        silent = deployed.write("silent.yml", yaml.safe_dump(hosts))
        for host in HOSTS:
            on(deployed, host, f"{ROLE_CLI} CONFIG SET min-replicas-to-write 0")
        output = deployed.run("drill", "isolate-leader", "-i", silent, "--max-data-loss=5m")
        assert output.code == 0, output.text
        assert re.search(
            r"yes, as configured: [1-9]\d* of \d+ acknowledged writes", output.unwrapped
        )
        (lost,) = [
            finding
            for finding in deployed.summary()["findings"]
            if finding["severity"] == "warning" and finding["check"] != "reads-current"
        ]
        assert "as the configuration allows: min-replicas-to-write is 0" in lost["message"]


@pytest.fixture(scope="class")
def pair(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Fleet]:
    with redis_pair(tmp_path_factory.mktemp("redis-pair")) as made:
        yield made


class TestSentinelsElsewhere:
    """Two servers whose three Sentinels run on separate hosts."""

    @pytest.mark.parametrize(
        "drill", ["a-remove", "crash", "isolate-leader", "lose-store", "store-quorum-loss"]
    )
    def test_drills_pass(self, pair: Fleet, drill: str) -> None:
        victim = [] if drill == "store-quorum-loss" else ["-e", "victim=leader"]
        limit = ["--max-data-loss=5m"] * (drill == "isolate-leader")  # no setting can bound it
        output = pair.run("drill", drill, "-i", pair.inventory, *victim, *limit)
        assert output.code == 0, output.text

    @pytest.mark.parametrize("system", ["redis", "redis-sentinel"])
    def test_the_audit_finds_no_weakness(self, pair: Fleet, system: str) -> None:
        assert_fit_for_production(pair, system)

    def test_init_finds_the_sentinels(self, pair: Fleet) -> None:
        hosts = yaml.safe_load(pair.inventory.read_text())["all"]
        groups = hosts["children"]
        logins = {key: value for key, value in groups["raft"]["vars"].items() if "password" in key}
        bare = {"all": {"vars": hosts["vars"] | logins, "hosts": groups["raft"]["hosts"]}}
        output = pair.run(
            "init", "-i", pair.write("bare.yml", yaml.safe_dump(bare)), "-o", "found.yml"
        )
        assert output.code == 0, output.text
        discovered = yaml.safe_load((pair.folder / "found.yml").read_text())["clusters"]
        sentinels = sorted(host["ansible_host"] for host in groups["store"]["hosts"].values())
        # The names depend on whether the directory already has runs of this cluster.
        (redis,) = (each for each in discovered.values() if each["product"] == "redis")
        coordinator = discovered[redis["coordinator"]]
        assert (coordinator["product"], coordinator["addresses"]) == ("redis-sentinel", sentinels)
        assert pair.run("status", "-i", "bare.yml", "-i", "found.yml").code == 0
        status = ("status", "-i", "bare.yml", "-i", "found.yml", "-e", "raft_group=store")
        output = pair.run(*status)
        assert output.code == 0, output.text


def test_the_public_layout(tmp_path) -> None:
    (newest := Cluster("redis-8")).install()
    with public_layout(
        tmp_path, "redis", prefix=newest.binary.removesuffix("/bin/redis-server")
    ) as hosts:
        check_layout(hosts)


@pytest.mark.in_ci
def test_an_audit_without_the_password_says_so_first(cluster) -> None:
    fleet = cluster.fleet
    output = fleet.run(
        "audit", "-i", fleet.inventory, "-e", "redis_password=", "--cluster", "redis"
    )
    _, first, *others = output.text.splitlines()
    assert (output.code, first[:8]) == (4, "no login"), output.text
    assert "redis_password" in " ".join([first, *others[:2]])
    assert "INCOMPLETE" in output.text
    assert "replication-down (" not in output.text


def test_strict_fails_an_audit_only_for_unchecked_rules(cluster) -> None:
    audit = ("audit", "-i", cluster.fleet.inventory, "--cluster", "redis")
    assert cluster.fleet.run(*audit, "--strict").code == 0
    cluster.everywhere("acl setuser default '-client|list'")
    lenient, strict = (cluster.fleet.run(*audit, *option) for option in ([], ["--strict"]))
    assert (lenient.code, strict.code) == (6 if "INCOMPLETE" in lenient.text else 0, 6)
    cluster.everywhere("acl setuser default +@all")
