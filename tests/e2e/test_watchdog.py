"""A real Patroni that would use a watchdog device. A regular file stands in for the device."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

from tests.products.patroni.test_drills import patroni_fleet

from .conftest import only_in_soak
from .test_drills import events
from .test_existing_cluster import on

if TYPE_CHECKING:
    from pathlib import Path

pytestmark = [pytest.mark.hosts, only_in_soak]

# Patroni does not reload its configuration, so it never opens the stand-in.
ENABLE = """
install -o postgres -m 600 /dev/null /run/stand-in
sed -i 's|^  mode: "off"|  device: /run/stand-in|' /etc/patroni/config.yml
"""


def test_faults_that_would_reset_the_host_are_refused_before_the_first_write(
    tmp_path: Path,
) -> None:
    with patroni_fleet(tmp_path) as fleet:
        crash = ("drill", "crash", "-e", "victim=leader", "-i", fleet.inventory)
        assert "opens the watchdog device" not in fleet.run(*crash, "--plan").unwrapped
        for host in ("n1", "n2", "n3"):
            on(fleet, host, ENABLE)
        for command in (
            (*crash, "--plan"),
            crash,
            ("drill", "mix", "-e", "kinds=freeze", "-i", fleet.inventory),
        ):
            output = fleet.run(*command)
            assert output.code == 2, output.text
            assert "opens the watchdog device /run/stand-in" in output.unwrapped
            assert "-e allow_host_reset=true" in output.unwrapped
        assert "drill.started" not in {event["event"] for event in events(fleet.runs / "latest")}
        output = fleet.run(*crash, "--plan", "-e", "allow_host_reset=true")
        assert output.code == 0, output.text
        assert "the kernel resets its host" in output.text
