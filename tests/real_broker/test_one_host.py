"""The real RobustMQ passes drills A to F on one host, where it was started by hand from a checkout."""

import pytest

from tests.products.robustmq.one_host import (
    APPLICATION,
    audit,
    brokers_on_one_host,
    clients_of,
    passing,
)

from .cluster import ACCEPTING, BROKER, DISK_MB, NEEDS_BROKER

pytestmark = [pytest.mark.hosts, pytest.mark.release_check, NEEDS_BROKER]


def test_the_drills_pass_beside_an_unannounced_mqtt_client(tmp_path) -> None:
    with brokers_on_one_host(tmp_path, BROKER, f"--disk-mb={2 * DISK_MB}") as hosts:
        audit(hosts)
        passing(hosts, "init", hosts.addresses["n1"])
        full = ("drill", "full", "--rounds=1", "--allow=break-quorum", ACCEPTING)
        screen = passing(hosts, *full, timeout=2400)
        drills = hosts.fleet.summary()["drills"]
    assert len(drills) >= 6
    assert {drill["verdict"] for drill in drills} == {"pass"}
    assert APPLICATION in screen
    assert {client for drill in drills for client in clients_of(drill)} == {APPLICATION}
    assert any(clients_of(drill).get(APPLICATION) == "connected" for drill in drills)
    assert any(endpoint["recovered"] for drill in drills for endpoint in drill["endpoints"])
