"""The real RobustMQ is deployed on hardened hosts behind a bastion, and passes `build-check` there."""

lazy from pathlib import Path

import pytest
import yaml

from tests.e2e.by_hand.hosts import empty_hosts
from tests.e2e.hardening import LOGIN, Hardening

from .cluster import BROKER, DISK_MB, NEEDS_BROKER, copy_libraries

pytestmark = [pytest.mark.hosts, pytest.mark.release_check, NEEDS_BROKER]

HARDENING = Hardening("1883, 18080", "1228, 1779", bastion=True)
VARIABLES = {
    "ansible_user": LOGIN,
    "ansible_become": True,
    "api_via": "ssh",
    "raft_system": "robustmq",
    "robustmq_binary": str(BROKER),
}


def test_the_build_has_no_regression_except_for_its_known_defect(tmp_path: Path) -> None:
    def run(command: str) -> None:
        output = fleet.run(*command.split(), "-i", fleet.inventory, timeout=1200)
        print(output.text)  # noqa: T201 - shown if the test fails
        assert output.code == 0

    with empty_hosts(tmp_path, "build", f"--disk-mb={DISK_MB}", hardening=HARDENING) as hosts:
        nodes = {
            name: {"ansible_host": address, "raft_node_id": int(name[1])}
            for name, address in hosts.addresses.items()
        }
        fleet = hosts.fleet
        copy_libraries(BROKER, fleet.name)
        fleet.inventory.write_text(yaml.safe_dump({"raft": {"hosts": nodes, "vars": VARIABLES}}))
        run("up")
        run("audit")
        # With messages in flight, 0.4.11 can stall in the many restarts of the build check.
        run("drill crash -e raft_standard_client=true")
        assert fleet.summary()["drills"][0]["endpoints"][0]["recovered"]
        run("drill build-check --clean --fail-fast -e accepted_defects=snapshot-empty")
