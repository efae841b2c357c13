"""The real broker under systemd, set up by hand and attached with `init`."""

import json
import shutil
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any
lazy from pathlib import Path

from raftfleet import sandbox
from tests.e2e.by_hand.hosts import empty_hosts
from tests.products.robustmq.cluster import API, HOME, Cluster

from .cluster import BROKER, DISK_MB, copy_libraries

__all__ = ["Brokers", "attached_brokers", "request"]

_WITHOUT_PRESET = "[Service]\nEnvironment=\n"


def request(path: str, **body: object) -> str:
    """Return a shell command that posts to a node's admin API."""
    return f"{API}/cluster/{path} -m 30 -d '{json.dumps(body)}'"


class Brokers(Cluster):
    """The contract's cluster, with the real broker in place of the simulator."""

    RELEASES = ("real",)

    def _unpack(self, host: str) -> None:
        super()._unpack(host)
        root = sandbox.load(self.fleet.name).host(host).root
        shutil.copy(BROKER, f"{root}{HOME}/libs/broker-server")

    def start_node(self, host: str) -> None:
        self.hosts.put(host, "/etc/systemd/system/robustmq.service.d/real.conf", _WITHOUT_PRESET)
        super().start_node(host)
        self.hosts.until(host, "ss -Hlnt sport 1883 | grep .")

    def post(self, path: str, **body: object) -> Any:
        response = json.loads(self.hosts.on("n1", request(path, **body)))
        assert response["code"] == 0, response
        return response["data"]

    def create_topic(self, name: str, **settings: object) -> None:
        defaults = {"tenant": "default", "storage_type": "EngineRocksDB", "source": "MQTT"}
        self.post("topic/create", topic_name=name, **defaults | settings)


@contextmanager
def attached_brokers(folder: Path) -> Iterator[Brokers]:
    """Start three brokers with the tenant `shop`, and write their inventory."""
    assert BROKER, "set RAFTFLEET_TEST_BROKER to the path of RobustMQ's broker-server binary"
    brokers = Brokers("real")
    brokers.install()
    with empty_hosts(folder, "broker", f"--disk-mb={DISK_MB}") as brokers.hosts:
        copy_libraries(BROKER, brokers.hosts.fleet.name)
        brokers.start()
        brokers.write_user_data()
        brokers.init()
        yield brokers
