"""The path is read from the hosts, and faults treat it as a real incident would."""

import json
from types import SimpleNamespace
from typing import Any

import pytest

from raftfleet.audit.proxies.hosts import ProxyHost
from raftfleet.audit.proxies.listeners import Backend, HealthCheck, Listener, Service
from raftfleet.audit.proxies.routes import ClientPort, Network
from raftfleet.cluster.related.client_path import (
    ClientPath,
    PathFinder,
    PathHost,
    Proxy,
    additional_addresses,
)
from raftfleet.cluster.related.topology import Placement
from raftfleet.domain.client_path import LeadsTo
from raftfleet.drills.plan.control import DryRunControl
from raftfleet.drills.plan.dry_run_cluster import DryRunCluster
from raftfleet.drills.plan.other_clusters import DryRunOtherClusters
from raftfleet.faults import Partition, undo
from raftfleet.faults.across_clusters import AcrossClusters
from raftfleet.modules.raft.proxies import fail_proxies
from raftfleet.project.client_path import client_path
from raftfleet.systems import system_named
from raftfleet.workload.participants import Participant, Participants
from tests.faults.test_partition import node_at

VIP = "203.0.113.200"
NODES = {f"n{number}": f"203.0.113.{number}" for number in (1, 2, 3)}
UNUSED: Any = None


def service(program: str) -> Service:
    return Service((program,), (1,), unit=f"{program}.service")


def read(
    holder: str = "n1",
    *,
    programs: str = "HAProxy PgBouncer keepalived",
    bind: str = VIP,
    used: int = 0,
    **more: PathHost,
) -> ClientPath:
    """Return the path of three hosts that all run ``programs``. ``used`` is a port of the address."""
    servers = tuple((address, 6432) for address in NODES.values())
    checks = Backend(checks=(("n1", HealthCheck("http", 8008, "/primary")),))
    listeners = {
        "HAProxy": (Listener("db", bind, 5000, servers, backend=checks, service=service("lb")),),
        "PgBouncer": (Listener("pool", "", 6432, (("localhost", 5432),), service=service("pool")),),
        "keepalived": (Listener("VI_1", VIP, service=service("vrrp")),),
    }
    listeners = {program: listeners[program] for program in programs.split()}
    proxies = [ProxyHost(name, at, frozenset([at]), listeners) for name, at in NODES.items()]
    held: Any = {name: {at: None} for name, at in NODES.items()}
    held[holder][VIP] = {used} - {0}
    hosts = {name: PathHost(name, at, UNUSED, (name,)) for name, at in NODES.items()}
    network = Network(proxies, [ClientPort(name, name, 5432) for name in NODES])
    return client_path(hosts | more, network, held, {5432})


def redundant(path: ClientPath) -> list[str]:
    return [hop.title for hop in path.hops if hop.is_redundant]


def planned(path: ClientPath) -> DryRunControl:
    nodes = [node_at(name, at, raft_service="patroni") for name, at in NODES.items()]
    control = DryRunControl(DryRunCluster(system_named("patroni"), nodes))
    control.path, control.model.undoes_faults = PathFinder(lambda: path), True
    return control


def test_an_added_address_is_recognized_whichever_tool_added_it() -> None:
    listing = (
        "2: eth0 inet 192.0.2.1/24 scope global dynamic eth0\n"
        "2: eth0 inet 192.0.2.200/32 scope global eth0\n"
        "2: eth0 inet6 2001:db8::200/128 scope global nodad\n"
        "2: eth0 inet6 2001:db8::7/64 scope global temporary dynamic\n"
        "2: eth0 inet6 2001:db8::1/64 scope global\n"
        "3: eth1 inet 198.51.100.1/24 scope global eth1\n"
    )
    host: Any = SimpleNamespace(run=lambda *_, **__: SimpleNamespace(ok=True, out=listing))
    added = [address for address, is_added in additional_addresses(host).items() if is_added]
    assert added == ["192.0.2.200", "2001:db8::200"]


@pytest.mark.parametrize(
    ("layout", "leads_to", "hops"),
    [
        ({}, LeadsTo.PROXY, ["HAProxy on n2", "keepalived on n2"]),
        ({"programs": "HAProxy PgBouncer"}, LeadsTo.PROXY, ["HAProxy on n2"]),
        ({"programs": "HAProxy PgBouncer", "bind": "", "used": 5000}, "proxy", ["HAProxy on n2"]),
        ({"programs": "PgBouncer", "used": 6432}, LeadsTo.NODE, []),
        ({"programs": "keepalived", "used": 5432}, LeadsTo.NODE, []),
        ({"programs": "", "used": 443}, LeadsTo.OTHER, []),
        ({"programs": ""}, LeadsTo.UNKNOWN, []),
    ],
)
def test_only_a_hop_with_clients_and_a_standby_is_stopped(layout, leads_to, hops) -> None:
    path = read("n2", **layout)
    assert (path.addresses, redundant(path)) == ({VIP: leads_to}, hops)


def test_an_alias_on_every_host_is_not_taken_for_a_virtual_address() -> None:
    held: Any = {name: {f"{at}0": {5432}} for name, at in NODES.items()}
    assert {*client_path({}, Network([], []), held, {5432}).addresses.values()} == {"unknown"}


def test_only_the_listeners_that_accept_clients_are_followed() -> None:
    assert read().proxies[:2] == (
        Proxy("HAProxy", "n1", VIP, 5000),
        Proxy("PgBouncer", "n1", "", 6432),
    )


def test_both_sides_of_a_partition_spare_the_health_checks() -> None:
    plan = Partition(["n1"], ["n2", "n3"], "out").plan(planned(read()))
    assert (plan.targets, plan.hosts) == (("n1",), (*NODES,))
    assert "only the nodes' own protocol" in plan.note
    peer = plan.variables["n2"]
    assert (peer["proxied"], peer["drops"], peer["peers"]) == ("8008", "in", "")
    (cut,) = json.loads(peer["cuts"])
    assert "haproxy" in cut["spared"]
    assert cut["to"] == [[NODES["n1"], 8008]]


@pytest.mark.parametrize("programs", ["", "PgBouncer keepalived"])
def test_a_partition_that_no_proxy_crosses_changes_only_the_target(programs: str) -> None:
    assert Partition(["n1"], ["n2", "n3"]).plan(planned(read(programs=programs))).hosts == ("n1",)


def lose(path: ClientPath, selection: str, signal: str = "KILL") -> DryRunControl:
    control = planned(path)
    control.other_clusters = DryRunOtherClusters(control, "", UNUSED, UNUSED)
    placements = [Placement("", "n1", f"{NODES['n1']}:22", "a")]
    AcrossClusters(control, placements, selection).stop(signal, 10)
    return control


def test_a_lost_host_is_silenced_first_and_only_if_it_is_on_the_path() -> None:
    control = lose(read(), "host of leader")
    assert [step.harm for step in control.model.steps] == ["blackhole from n2, n3", "kill"]
    assert f"HAProxy, PgBouncer, keepalived, the virtual address {VIP}" in "".join(
        control.model.supervision.take_effects()
    )
    assert undo(control) == ("n1",)
    for other in (lose(ClientPath(), "host of leader"), lose(read(), "host of leader", "TERM")):
        assert other.host_faults.whole_hosts == []


def test_a_lost_zone_includes_its_dedicated_proxy_hosts() -> None:
    hosts = {f"lb-{z}": PathHost(f"lb-{z}", "203.0.113.9", UNUSED, zone=z) for z in "ab"}
    assert lose(read(**hosts), "zone a").host_faults.whole_hosts == ["n1", "lb-a"]
    assert lose(read(**hosts), "host of n1").host_faults.whole_hosts == ["n1"]


@pytest.mark.parametrize(
    ("holders", "problem", "expected"),
    [
        ("n1 n3 n1", "", ["HAProxy on n1", "HAProxy on n3", "keepalived on n1"]),
        ("n1 n1", "it has not moved", ["HAProxy on n1"]),
    ],
)
def test_the_drill_follows_the_address_until_a_hop_does_not_fail_over(
    holders: str, problem: str, expected: list[str]
) -> None:
    control, remaining = planned(ClientPath()), holders.split()
    control.path = PathFinder(lambda: read(remaining.pop(0) if remaining[1:] else remaining[0]))
    control.other_clusters.is_real = True

    class Application(Participant):
        def await_proxy_failover(self, proxy: str) -> str:
            assert control.host_faults.nodes_with("lose-proxy") == (proxy[-2:],)
            return problem

    control.writes.participants = Participants([Application()])
    context: Any = SimpleNamespace(check_mode=False, progress=lambda _: None)
    assert (result := fail_proxies(control, context))
    assert result.values["proxies"] == expected
    assert control.host_faults.nodes_with("lose-proxy") == ()
