"""The audit evaluates the configuration of the proxies in front of a cluster."""

from functools import partialmethod
from types import SimpleNamespace

import pytest
from msgspec.structs import replace

from raftfleet.audit import evaluate, proxy_search
from raftfleet.audit.collect import _facts
from raftfleet.audit.proxies.hosts import ProxyHost
from raftfleet.audit.proxy_facts import ProxyFacts
from raftfleet.audit.proxy_search import SearchedHost, read_proxy_facts
from raftfleet.domain.audit import Audit, Gap, Hazard
from raftfleet.domain.values import GroupStatus, Role
from raftfleet.errors import UnreachableError
from raftfleet.systems.facts.unknown import UnknownFactError
from tests.discovery.test_proxies import POOLER, VIP, listeners_of

from .helpers import cluster_facts, findings_of, rules_of

MISSES, CHECK, SESSIONS = RULES = (
    "proxy-misses-node",
    "proxy-check-misses-failover",
    "proxy-keeps-sessions",
)
ADDRESSES = {f"n{i}": f"192.0.2.{i}" for i in (1, 2, 3)} | {"lb1": "192.0.2.8", "lb2": "192.0.2.9"}
PORTS = {"patroni": (5432, 8008), "redis": (6379,), "galera": (3306,), "etcd": (2379,)}
FOLLOWER = GroupStatus(role=Role.FOLLOWER)
PRIMARY = " option httpchk GET /primary\n"
CLOSES = "on-marked-down shutdown-sessions"
DEFAULTS = f" default-server check port 8008 {CLOSES}\n"


def servers(*numbers: int, port: int = 5432, options: str = "") -> str:
    return "".join(
        f" server s{index} 192.0.2.{number}:{port} {options}\n"
        for index, number in enumerate(numbers, 1)
    )


def listen(*lines: str, name: str = "db", port: int = 5000) -> str:
    return f"listen {name}\n bind :{port}\n{''.join(lines)}"


ALL = servers(1, 2, 3)
GOOD = listen(PRIMARY, DEFAULTS, ALL)


def audit(
    config: str = "", *, system: str = "patroni", statuses=None, listed: str = "", **others
) -> Audit:
    """Audit three nodes behind HAProxy on lb1. ``others`` has the proxies or errors of other hosts."""
    configs = {"lb1": {"HAProxy": config} if config else {}} | others

    def read_proxies(name: str, address: str, _transport: object) -> ProxyHost:
        host = ProxyHost(name, address, frozenset({name, address, address.replace(".2.", ".3.")}))
        if isinstance(texts := configs.get(name, {}), Exception):
            raise texts
        if isinstance(texts, str):
            return replace(host, problems=(texts,))
        return replace(host, listeners={p: listeners_of(p, text) for p, text in texts.items()})

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(proxy_search, "read_proxies", read_proxies)
        patch.setattr(proxy_search, "with_units", lambda host, _: host)
        patch.setattr(proxy_search.ProxyFacts, "all", partialmethod(without_logins, ProxyFacts.all))
        return audit_hosts(dict.fromkeys(ADDRESSES), system, statuses, listed, RULES)


def without_logins(facts: ProxyFacts, read_all, _read_logins) -> dict:
    return read_all(facts)


def audit_hosts(
    transports: dict,
    system: str = "patroni",
    statuses=None,
    listed: str = "",
    rules="proxy-",
    **of_nodes,
) -> Audit:
    """Apply the rules whose names start with ``rules`` to the proxies behind ``transports``."""
    statuses = {"n1": GroupStatus(role=Role.LEADER), "n2": FOLLOWER, "n3": FOLLOWER} | (
        statuses or {}
    )

    def node(name: str) -> SimpleNamespace:
        identity = SimpleNamespace(address=ADDRESSES[name])
        return SimpleNamespace(
            node=SimpleNamespace(name=name, identity=identity, variables={}),
            status=statuses[name],
            outcome=lambda fact: fact != "promotable" or not statuses[name].cannot_lead,
        )

    names = ("client", "api")
    ports = [
        SimpleNamespace(name=name, number=number, beside=False)
        for name, number in zip(names, PORTS[system], strict=False)
    ]
    product = SimpleNamespace(name=system, driver="", ports=lambda _: ports)
    hosts = [
        SearchedHost(n, at, transports[n], (n,) * (n in statuses), n == listed)
        for n, at in ADDRESSES.items()
    ]
    outcomes = read_proxy_facts(product, [*map(node, statuses)], hosts)
    facts = cluster_facts(system, *[of_nodes] * 3)
    facts = replace(facts, shared=_facts(facts.shared.values | outcomes))
    result = evaluate(facts, rules_of(system).only(lambda rule: rule.name.startswith(rules)))
    assert [entry.reason for entry in result.unchecked if "rule failed" in entry.reason] == []
    assert not result.internal_errors
    return result


def outcomes(result: Audit) -> dict[str, str]:
    """Return the outcome of each rule that has neither passed nor is inapplicable."""
    unchecked = {entry.rule: "unchecked" for entry in result.unchecked}
    return unchecked | {finding.rule: finding.severity for finding in result.findings}


def endpoints(result: Audit) -> list[str]:
    return [entry["name"] for entry in result.facts.shared.values["proxy_endpoints"]]


@pytest.mark.covers(*RULES)
def test_a_correct_proxy_passes_and_no_proxy_passes_nothing() -> None:
    result = audit(GOOD)
    assert ({*result.passed}, outcomes(result)) == ({*RULES}, {})
    assert endpoints(result) == ["192.0.2.8:5000 of HAProxy on lb1"]
    assert {*audit().not_applicable} == {*RULES}
    assert {*audit(listen(servers(1, 2, port=8080))).not_applicable} == {*RULES}


@pytest.mark.parametrize("host", ["lb1", "n1"])
def test_a_backend_whose_servers_are_all_one_node_refuses_a_failover(host: str) -> None:
    result = audit(**{host: {"HAProxy": listen(PRIMARY, DEFAULTS, servers(1, 1, 1))}})
    (finding,) = result.findings
    assert (finding.rule, finding.critical, finding.nodes) == (MISSES, True, ("n2", "n3"))
    assert finding.refuses == (Hazard.FAILOVER,)
    assert finding.observations == [f"HAProxy on {host}, port 5000 (db) has no server for n2, n3"]
    assert f"the backend db on {host} an enabled `server` for n2, n3" in finding.fix


@pytest.mark.parametrize(
    ("lines", "expected"),
    [
        (servers(1, 2), "critical"),
        (servers(1), "critical"),
        (servers(1, 2, 77), "warning"),
        (servers(1, 2) + " server c 192.0.2.3:5433\n", "warning"),
        (servers(1, 2) + " server c 192.0.2.3:5432 disabled\n", "warning"),
        (servers(1, 2) + " server c 192.0.2.3:5432 weight 0\n", "warning"),
        (servers(1, 2) + " server c 192.0.2.3:5432 backup\n", None),
        (servers(1, 2) + " server c 192.0.3.3:5432\n", None),
        (servers(1, 2) + " server c n3:5432 resolvers dns\n", None),
        (servers(1, 2) + " server c db.example:5432 resolvers dns\n", "unchecked"),
        (servers(1, 2) + " server-template c 2 db.example:5432\n", "unchecked"),
        (servers(1, 2) + ' server c "${THIRD}:5432"\n', "unchecked"),
        (servers(1, 2) + ".if defined(A)\n timeout check 1s\n.endif\n", "unchecked"),
    ],
)
def test_the_coverage_of_a_backend(lines: str, expected: str | None) -> None:
    result = audit(listen(PRIMARY, DEFAULTS, lines))
    assert outcomes(result).get(MISSES) == expected
    assert any(finding.refuses for finding in result.findings) == (expected == "critical")


@pytest.mark.parametrize(
    ("status", "expected"),
    [
        (replace(FOLLOWER, cannot_lead="tagged nofailover"), None),
        (replace(FOLLOWER, witness=True), None),
        (GroupStatus(role=Role.LEARNER), None),
        (GroupStatus(role=Role.LEADER, cannot_lead="tagged nofailover"), "critical"),
        (None, "unchecked"),
    ],
)
def test_only_a_node_that_can_become_leader_is_needed(status, expected: str | None) -> None:
    result = audit(listen(PRIMARY, DEFAULTS, servers(1, 2)), statuses={"n3": status})
    assert outcomes(result).get(MISSES) == expected


def test_listeners_for_one_node_or_site_are_exempt_but_an_outdated_copy_is_not() -> None:
    per_node = "".join(listen(servers(n), name=f"node{n}", port=5000 + n) for n in (1, 2))
    result = audit(GOOD + per_node, n3={"PgBouncer": POOLER})
    assert (outcomes(result), len(endpoints(result))) == ({}, 1)

    def two(first: str, second: str) -> dict[str, str]:
        other = {"HAProxy": listen(PRIMARY, DEFAULTS, second)}
        return outcomes(audit(listen(PRIMARY, DEFAULTS, first), lb2=other))

    assert two(servers(1, 2), servers(3)) == {}
    assert two(servers(1), servers(3)) == {MISSES: "critical"}
    assert two(servers(1, 2), ALL) == {MISSES: "critical"}
    assert two(servers(1, 1), servers(2, 3)) == {MISSES: "critical"}


def test_a_frontend_that_chooses_between_backends_is_named_but_not_evaluated() -> None:
    rules = "".join(f" use_backend b{n} if {{ nbsrv(vote{n}) ge 2 }}\n" for n in (1, 2, 3))
    backends = "".join(f"backend b{n}\n{PRIMARY}{DEFAULTS}{servers(n)}" for n in (1, 2, 3))
    result = audit(f"frontend f\n bind :5000\n{rules}{backends}")
    assert (outcomes(result), len(endpoints(result))) == ({MISSES: "unchecked"}, 1)


def pooler(host: str, port: int = 5432) -> dict[str, str]:
    return {
        "PgBouncer": f"[databases]\nshop = host={host} port={port}\n[pgbouncer]\nlisten_addr = *"
    }


@pytest.mark.parametrize(
    ("host", "expected"),
    [
        ("192.0.2.1", {MISSES: "warning"}),
        ("192.0.3.1", {MISSES: "unchecked"}),
        ("n1", {MISSES: "unchecked"}),
        ("192.0.2.1,192.0.2.2,192.0.2.3", {CHECK: "warning"}),
    ],
)
def test_a_pooler_on_another_host(host: str, expected: dict[str, str]) -> None:
    result = audit(lb2=pooler(host))
    assert outcomes(result) == expected
    assert all("PgBouncer" in finding.fix for finding in result.findings)


def test_a_chain_of_proxies_is_judged_where_it_chooses_a_node() -> None:
    result = audit(GOOD, lb2=pooler("192.0.2.8", 5000))
    assert (outcomes(result), endpoints(result)) == ({}, ["192.0.2.9:6432 of PgBouncer on lb2"])
    result = audit(listen(PRIMARY, DEFAULTS, servers(1, 2)), lb2=pooler("192.0.2.8", 5000))
    assert findings_of(result)[MISSES].items == ("HAProxy on lb1, port 5000 (db)",)

    poolers = {name: {"PgBouncer": POOLER} for name in ("n1", "n2", "n3")}
    front = {"HAProxy": listen(PRIMARY, DEFAULTS, servers(1, 2, 3, port=6432)), "keepalived": VIP}
    result = audit(lb1=front, lb2=front, **poolers)
    assert (outcomes(result), endpoints(result)) == ({}, ["192.0.2.100:5000 of HAProxy"])
    front = listen(PRIMARY, DEFAULTS, servers(1, 2, port=6432))
    assert outcomes(audit(front, **poolers)) == {MISSES: "critical"}
    front = listen(PRIMARY, DEFAULTS, servers(1, port=6432))
    assert outcomes(audit(front, **poolers)) == {MISSES: "critical"}


@pytest.mark.parametrize(
    ("lines", "expected"),
    [
        (" option httpchk\n", None),
        (" option httpchk OPTIONS/master\n", None),
        (" option httpchk OPTIONS /master HTTP/1.1\\r\\nHost:\\ db\n", None),
        (" option httpchk /read-write?token=abc\n http-check expect status 200\n", None),
        (" option httpchk /health\n http-check send meth GET uri /leader\n", None),
        (" option httpchk GET /patroni\n http-check expect rstring role.:..primary\n", "unchecked"),
        (" option tcp-check\n option httpchk GET /primary\n", None),
        (" option httpchk /master\n http-check connect port 9200\n", "unchecked"),
        (f"{PRIMARY} http-check expect ! rstatus ^5\n", None),
        (f"{PRIMARY} http-check expect ! status 503\n", None),
        (f"{PRIMARY} http-check expect status 200-599\n", "checks /primary, which does not"),
        (f"{PRIMARY} http-check expect string running\n", "unchecked"),
        (" default-server healthcheck primary\n", "unchecked"),
        (" option httpchk GET /health?token=abc\n", "checks /health, which does not"),
        (" option httpchk GET /primary\n option tcp-check\n", "checks only that a server responds"),
        (" option pgsql-check user check\n", "checks only that a server responds"),
        ("", "checks only that a server responds"),
        (f"{PRIMARY} default-server no-check\n", "has no health check for s1, s2, s3"),
        (f"{PRIMARY} server early 192.0.2.1:5432 no-check\n", "has no health check for early"),
        (" option httpchk\n default-server port 23267\n", "unchecked"),
        (" option httpchk GET /patroni\n http-check expect string running\n", "unchecked"),
        (" option external-check\n", "unchecked"),
        (" default-server agent-check agent-port 9999\n", "unchecked"),
        (" option tcp-check\n tcp-check send-binary 00\n tcp-check expect binary 66\n", "unchecked"),
        (" use-server s1 if { nbsrv(first) gt 0 }\n", "unchecked"),
    ],
)  # fmt: skip
def test_the_health_check_has_to_select_the_leader(lines: str, expected: str | None) -> None:
    result = audit(listen(DEFAULTS, lines, ALL))
    if finding := findings_of(result).get(CHECK):
        assert expected
        assert expected in finding.observations[0]
        assert "option httpchk GET /primary" in finding.fix
    else:
        assert outcomes(result).get(CHECK) == expected
    assert "abc" not in str(result)


def test_a_server_can_track_the_check_of_another_backend() -> None:
    tracking = "".join(
        f" server t{n} 192.0.2.{n}:5432 track checks/s{n} {CLOSES}\n" for n in (1, 2, 3)
    )
    config = listen(tracking) + f"backend checks\n{DEFAULTS}{ALL}"
    assert outcomes(audit(config + PRIMARY)) == {}
    assert outcomes(audit(config)) == {CHECK: "warning"}


def test_pools_for_reads_are_exempt() -> None:
    replicas = listen(
        " option httpchk /replica\n", servers(2, 3, options="check"), name="r", port=5001
    )
    anywhere = listen(" option httpchk /health\n", DEFAULTS, ALL, name="any", port=5002)
    assert outcomes(audit(GOOD + replicas)) == {}
    assert outcomes(audit(GOOD + anywhere)) == {CHECK: "unchecked"}
    assert outcomes(audit(anywhere)) == {CHECK: "warning"}


@pytest.mark.parametrize(
    ("rules", "expected"),
    [
        ("send info\\ replication\\r\\n|expect string role:master", {}),
        ('send "AUTH b\\r\\nINFO replication\\r\\n"|expect string role:master', {}),
        ("send PING\\r\\nINFO\\r\\n|expect string role:master|expect ! string loading:1", {}),
        ("send PING\\r\\n|expect string +PONG", {CHECK: "warning"}),
        ("send SET\\ a\\ b\\r\\n|expect string +OK", {CHECK: "unchecked"}),
    ],
)
def test_the_check_of_a_text_protocol_and_its_password(rules: str, expected: dict) -> None:
    lines = ["send AUTH\\ made-up-word\\r\\n", "expect string +OK", *rules.split("|")]
    check = " option tcp-check\n" + "".join(f" tcp-check {line}\n" for line in lines)
    config = listen(check, servers(1, 2, 3, port=6379, options=f"check {CLOSES}"))
    result = audit(config, system="redis")
    assert outcomes(result) == expected
    assert "made-up-word" not in str(result)


def test_a_check_of_galera_has_to_fail_on_a_node_without_a_quorum() -> None:
    def galera(
        *numbers: int, check: str = "httpchk", options: str = f"check port 9200 {CLOSES}"
    ) -> Audit:
        config = listen(f" option {check}\n", servers(*numbers, port=3306, options=options))
        return audit(config, system="galera")

    assert outcomes(galera(1, 2, 3)) == {}
    assert outcomes(galera(1, 2)) == {MISSES: "warning"}
    assert outcomes(galera(1, 2, 3, options="")) == {CHECK: "warning"}
    assert outcomes(galera(1, 2, 3, check="external-check")) == {CHECK: "unchecked"}
    result = galera(1, 2, 3, check="mysql-check user haproxy", options=f"check {CLOSES}")
    assert outcomes(result) == {CHECK: "warning"}
    assert "`option mysql-check` keeps a node without a quorum in use" in result.findings[0].fix


def test_any_check_is_enough_if_every_node_forwards_writes() -> None:
    assert (
        outcomes(
            audit(listen(servers(1, 2, 3, port=2379, options=f"check {CLOSES}")), system="etcd")
        )
        == {}
    )


@pytest.mark.parametrize(
    ("check", "expected"),
    [
        ("HTTP_GET {\n url {\n path /primary\n }\n connect_port 8008\n }", {}),
        ("TCP_CHECK {\n connect_timeout 3\n }", {CHECK: "warning"}),
        ("MISC_CHECK {\n misc_path /opt/is-primary\n }", {CHECK: "unchecked"}),
    ],
)
def test_a_virtual_server_of_keepalived(check: str, expected: dict[str, str]) -> None:
    reals = "".join(f"real_server 192.0.2.{n} 5432 {{\n {check}\n}}\n" for n in (1, 2, 3))
    config = {"keepalived": f"virtual_server 192.0.2.100 5432 {{\n{reals}}}\n"}
    assert outcomes(audit(lb1=config)) == expected


def test_a_sorry_server_counts_as_a_server() -> None:
    check = "HTTP_GET {\n url {\n path /primary\n }\n connect_port 8008\n }"
    reals = "".join(f"real_server 192.0.2.{n} 5432 {{\n {check}\n}}\n" for n in (1, 2))
    for sorry, expected in (("sorry_server 192.0.2.3 5432\n", {}), ("", {MISSES: "critical"})):
        config = {"keepalived": f"virtual_server 192.0.2.100 5432 {{\n{sorry}{reals}}}\n"}
        assert outcomes(audit(lb1=config)) == expected


@pytest.mark.parametrize(
    "lines",
    [
        f"{PRIMARY} http-check expect ! rstatus ^5\n{servers(1, 2)}",
        f"{PRIMARY}{servers(1, 2)}healthcheck reads\n type httpchk\n http-check send uri /replica\n",
    ],
)
def test_a_listener_for_the_primary_is_not_mistaken_for_a_pool_of_replicas(lines: str) -> None:
    assert outcomes(audit(listen(DEFAULTS, lines))) == {MISSES: "critical"}


def test_a_virtual_address_on_the_nodes_is_only_an_endpoint() -> None:
    result = audit(n1={"keepalived": VIP}, n2={"keepalived": VIP})
    assert (endpoints(result), result.passed) == (["192.0.2.100:5432 of keepalived"], ())


@pytest.mark.parametrize(
    ("defaults", "lines", "expected"),
    [
        ("", ALL, "for s1, s2, s3, and keeps a silent session open without a time limit"),
        ("timeout client 1h\n timeout server 20m", ALL, "open for up to 1200 s"),
        ("timeout server 5s\n timeout tunnel 60000", ALL, "open for up to 60 s"),
        ("", f"{servers(1)} default-server {CLOSES}\n{servers(2, 3)}", "sessions` for s1, and"),
        ("timeout server 5s", ALL, None),
        (f"default-server {CLOSES}", ALL, None),
        ("", servers(1, 2, 3, options=CLOSES), None),
        ("mode http", ALL, None),
    ],
)
def test_sessions_to_a_server_that_is_down(defaults: str, lines: str, expected: str | None) -> None:
    config = f"defaults\n {defaults}\n" + listen(
        PRIMARY, " default-server check port 8008\n", lines
    )
    result = audit(config)
    assert outcomes(result) == ({SESSIONS: "warning"} if expected else {})
    assert all(expected in finding.observations[0] for finding in result.findings)


@pytest.mark.parametrize("failure", [UnreachableError("lb2: no route"), "lb2 denies the file"])
def test_an_unread_host_keeps_every_rule_from_passing_but_hides_no_finding(failure) -> None:
    result = audit(GOOD, lb2=failure)
    assert outcomes(result) == dict.fromkeys(RULES, "unchecked")
    assert {(entry.gap, "lb2" in entry.reason) for entry in result.unchecked} == {
        (Gap.UNREADABLE, True)
    }
    assert outcomes(audit(listen(PRIMARY, DEFAULTS, servers(1)), lb2=failure))[MISSES] == "critical"


def test_a_listed_host_without_a_proxy_is_reported() -> None:
    assert outcomes(audit(GOOD, listed="lb1")) == {}
    assert outcomes(audit(GOOD, listed="lb2")) == dict.fromkeys(RULES, "unchecked")


def test_the_host_of_a_node_that_is_down_is_not_contacted_again() -> None:
    node = SimpleNamespace(
        node=SimpleNamespace(name="n1", identity=SimpleNamespace(address="n1"), variables={}),
        status=None,
        outcome=lambda _: UnknownFactError("the host does not respond"),
    )
    port = SimpleNamespace(name="client", number=1, beside=False)
    system = SimpleNamespace(name="patroni", driver="", ports=lambda _: [port])
    facts = read_proxy_facts(system, [node], [SearchedHost("n1", "n1", None, ("n1",))])
    assert facts["weak_proxy_checks"].unknown.gap is Gap.OUT_OF_SCOPE
