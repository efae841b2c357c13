"""RobustMQ in the layout of its release archive, started with `nohup` as its start script does.

The real broker is not packaged, so this test runs raftfleet's simulator in its place.
"""

from __future__ import annotations

import json
from typing import TYPE_CHECKING

import pytest

from raftfleet import sandbox
from raftfleet.simulator.bundle import bundle
from tests.audit.helpers import findings_of
from tests.e2e.by_hand.hosts import empty_hosts
from tests.e2e.conftest import only_in_soak
from tests.products.audited_hosts import audit
from tests.requirements import need

if TYPE_CHECKING:
    from pathlib import Path

pytestmark = [pytest.mark.hosts, only_in_soak]

SERVER = """\
cluster_name = "orders"
broker_id = {id}
broker_ip = "{address}"
roles = ["meta", "broker", "engine"]
grpc_port = 1228
http_port = 8080
meta_addrs = {{ {members} }}
data_path = "./data/meta"

[log]
log_config = "./config/logger.toml"
log_path = "./logs"

[broker_network]
tls_cert = "./config/certs/server.crt"
tls_key = "./config/certs/server.key"

[storage_runtime]
data_path = ["./data/engine"]
"""
LOGGER = """\
[server]
kind = "rolling_file"
targets = [{ path = "", level = "info" }]
rotation = "daily"
directory = "./logs"
prefix = "server"
suffix = "log"
"""
START = """\
cd /srv/robustmq; mkdir -p logs; chmod +x libs/broker-server
RAFTFLEET_SIMULATOR_PRESET=fast nohup "$PWD/libs/broker-server" --conf=config/server.toml >>logs/robustmq.log 2>&1 </dev/null &
"""
INFO = "curl -sf --noproxy '*' 127.0.0.1:8080/api/info"


def test_brokers_without_a_supervisor(tmp_path: Path) -> None:
    need("curl", "ps")
    with empty_hosts(tmp_path, "robustmq") as hosts:
        hosts.give_certificates("/srv/robustmq/config/certs", "root")
        members = ", ".join(
            f'{host[1]} = "{address}:1228"' for host, address in hosts.addresses.items()
        )
        for host, address in hosts.addresses.items():
            config = SERVER.format(id=host[1], address=address, members=members)
            hosts.put(host, "/srv/robustmq/config/server.toml", config)
            hosts.put(host, "/srv/robustmq/config/logger.toml", LOGGER)
            hosts.put(host, "/srv/robustmq/config/version.ini", "0.4.3\n")
            hosts.on(host, "mkdir /srv/robustmq/libs")
            root = sandbox.load(hosts.fleet.name).host(host).root
            (root / "srv/robustmq/libs/broker-server").write_bytes(bundle())
            hosts.on(host, START)
            hosts.until(host, f"{INFO} | grep -o '\"node_id\":{host[1]}'")

        def leader() -> str:
            groups = json.loads(hosts.on("n1", INFO))["data"]["meta"]
            return f"n{groups['metadata_0']['current_leader']}"

        hosts.crash(leader, "metadata_0")
        assert all(hosts.on(host, "pgrep -cx broker-server") == "1" for host in hosts)
        result = audit(hosts.fleet)
        assert {"invalid-configuration", "missing-file", "pending-changes"} <= {*result.passed}
        assert "unknown-setting" not in findings_of(result)
