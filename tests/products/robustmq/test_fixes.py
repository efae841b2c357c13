"""Audits leave no mark on RobustMQ's simulator, and its data survives the advised fixes."""

from __future__ import annotations

import json
import os
from typing import TYPE_CHECKING, Any

import pytest
import yaml

from tests.audit.helpers import findings_of
from tests.e2e.by_hand.hosts import Hosts
from tests.e2e.conftest import only_in_soak, sandbox_fleet
from tests.products.audited_hosts import audit
from tests.products.no_mark import assert_audits_leave_no_mark
from tests.requirements import need

if TYPE_CHECKING:
    from collections.abc import Iterator

pytestmark = pytest.mark.hosts

HOME = "/opt/robustmq"
API = "curl -sf --noproxy '*' -H content-type:application/json 127.0.0.1:18080/api"
TWO_REPLICAS = f"sed -i '/^default_topic_replica_num/s/=.*/= 2/' {HOME}/config/server.toml"


@pytest.fixture(scope="module")
def hosts(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Hosts]:
    need("curl")
    folder = tmp_path_factory.mktemp("robustmq")
    with sandbox_fleet(folder, f"mq-fix-{os.getpid()}", systemd=True) as fleet:
        output = fleet.run("up", "-i", fleet.inventory, "-e", "robustmq_topic_replicas=1")
        assert output.code == 0, output.text
        listed = yaml.safe_load(fleet.inventory.read_text())["all"]["children"]["raft"]["hosts"]
        made = Hosts(fleet, {name: host["ansible_host"] for name, host in listed.items()})
        assert_serves(made, "orders")
        yield made


def raft_groups(hosts: Hosts) -> Any:
    return json.loads(hosts.on("n1", f"{API}/info"))["data"]["meta"]


def assert_serves(hosts: Hosts, new_tenant: str) -> None:
    """Create a tenant, and wait until every node lists it and the user's tenant."""
    body = json.dumps({"tenant_name": new_tenant, "desc": ""})
    listed = f"{API}/cluster/tenant/list | grep orders | grep {new_tenant}"
    for host in hosts:
        hosts.until(host, f"{API}/cluster/tenant/create -d '{body}'; {listed}", 60)


def test_audits_leave_no_mark(hosts: Hosts) -> None:
    def snapshot() -> object:
        state = f"{API}/cluster/tenant/list; {API}/cluster/config/get"
        return [hosts.on(host, state) for host in hosts]

    assert_audits_leave_no_mark(hosts.fleet, snapshot)


@only_in_soak
def test_a_removed_node_rejoins_with_new_directories(hosts: Hosts) -> None:
    (leader,) = {f"n{group['current_leader']}" for group in raft_groups(hosts).values()}
    removed = "n2" if leader == "n3" else "n3"
    stop, start = (f"systemctl {verb} robustmq-{removed}" for verb in ("stop", "start"))
    body = json.dumps({"node_id": int(removed[1])})
    hosts.on(removed, stop)
    hosts.until(leader, f"{API}/cluster/node/leave -d '{body}' | grep 'removed from'")
    hosts.on(removed, start)
    hosts.until(removed, f"{API}/info")
    findings = findings_of(audit(hosts.fleet))
    assert findings["membership-differs"].fix.startswith("delete no data")
    assert findings["unreplicated-topics"].fix.startswith("do not stop any node yet")
    assert all(group["purged"] is None for group in raft_groups(hosts).values())
    hosts.on(removed, f"{stop}; cd {HOME}; mv data old; mkdir -p data/meta data/engine; {start}")
    assert_serves(hosts, "rejoined")
    assert {"membership-differs", "incomplete-replica"} <= {*audit(hosts.fleet).passed}


@only_in_soak
def test_a_rolling_restart_applies_the_advised_replicas(hosts: Hosts) -> None:
    assert "How to restart" in findings_of(audit(hosts.fleet))["unreplicated-topics"].fix
    leaders = {f"n{group['current_leader']}" for group in raft_groups(hosts).values()}
    for host in sorted(hosts, key=lambda host: host in leaders):
        hosts.on(host, f"{TWO_REPLICAS}; systemctl restart robustmq-{host}")
        assert_serves(hosts, f"after-{host}")
        assert "incomplete-replica" not in findings_of(audit(hosts.fleet))
    assert audit(hosts.fleet).findings == ()
