"""The verdict on an application's NATS streams during a drill."""

from __future__ import annotations

import json
from typing import TYPE_CHECKING, Any

import pytest

from raftfleet.errors import ExitCode
from tests.products.nats.test_drills import asked
from tests.requirements import need

from .conftest import only_in_soak, shipped_fleet

if TYPE_CHECKING:
    from pathlib import Path

pytestmark = [pytest.mark.hosts, only_in_soak]

STOP_FOR_5_S = """
- hosts: n1
  gather_facts: false
  drill: {id: stop, expects: [writes-survive], watch: 0.5}
  tasks:
    - raft_stop: {node: "{{ victim }}"}
    - pause: {seconds: 5}
    - raft_start:
    - raft_wait: {for: converged}
"""


def test_a_stream_with_one_replica_exceeds_the_outage_limit(tmp_path: Path) -> None:
    need("nats-server")
    with shipped_fleet(tmp_path, "nats") as fleet:
        streams: dict[str, Any] = {}
        for name, replicas in {"orders": 1, "events": 3}.items():
            config = json.dumps({"name": name, "num_replicas": replicas})
            streams[name] = asked(fleet, f"STREAM.CREATE.{name}", config)
        victim = f"victim={streams['orders']['cluster']['leader']}"
        drill = fleet.write("stop.yml", STOP_FOR_5_S)
        output = fleet.run("drill", drill, "-i", fleet.inventory, "-e", victim, "--max-outage", "4")
        assert output.code == ExitCode.DRILL_FAILED, output.text
        (finding,) = (f for f in fleet.summary()["findings"] if f["check"] == "topics-available")
        assert finding["severity"] == "violation"
        assert finding["message"].startswith("orders had too few replicas")
        assert fleet.summary()["drills"][0]["topics"]["unobserved"] == 1
