"""Apache Kafka with three brokers and three separate controllers."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

from tests.products.kafka.cluster import kafka_fleet

from .conftest import only_in_soak

if TYPE_CHECKING:
    from pathlib import Path

pytestmark = [pytest.mark.hosts, only_in_soak]


def test_controllers_and_brokers_fail_over_independently(tmp_path: Path) -> None:
    with kafka_fleet(tmp_path, ["controller"] * 3 + ["broker"] * 3) as fleet:
        for victim, is_controller in (("leader", True), ("n4", False)):
            output = fleet.run("drill", "crash", "-e", f"victim={victim}", "-i", fleet.inventory)
            assert output.code == 0, output.text
            moved = {failover["group"] == "controller" for failover in fleet.summary()["failovers"]}
            assert moved == {is_controller}
        output = fleet.run("down", "-i", fleet.inventory)
        assert output.code == 0, output.text
        assert "killed" not in output.text
