"""An exploration finds defects that were planted, and the shortest way to them."""

from __future__ import annotations

import os
from typing import TYPE_CHECKING

import pytest
import yaml

from raftfleet.simulator.defects import DEFECTS

from .conftest import only_in_soak, sandbox_fleet
from .test_planted_defects import ALONE, EARLY_ACKS, LOST, OUTDATED, restarted

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

    from .conftest import Fleet

pytestmark = pytest.mark.hosts

PLANTED = ("-e", f"robustmq_simulator_defects={EARLY_ACKS}")


@pytest.fixture(scope="module")
def faulty(fleet: Fleet) -> Iterator[Fleet]:
    """The simulated cluster with a leader that acknowledges too early; it is as before afterwards."""
    fleet.up()
    restarted(fleet, *PLANTED)
    yield fleet
    restarted(fleet)


def test_what_fails_is_written_as_a_drill_that_fails_too(faulty: Fleet) -> None:
    """The first sequence of this seed begins by cutting off two leaders until others lead; there is no time for another."""
    words = ("--kinds", "cut off", "--seed", "3", "--for", "1s")
    output = faulty.run("explore", *words, "-i", faulty.inventory, *PLANTED)
    assert output.code == 3, output.text
    assert "failed in 1 of 1 runs" in output.text
    (found,) = faulty.runs.glob("*-explore-series-*/found-1.yml")
    assert list(found.parent.glob("*/debug.log"))
    (play,) = yaml.safe_load(found.read_text())
    assert set(play["drill"]["expects"]) <= {ALONE, LOST, OUTDATED}
    output = faulty.run("drill", found, "-i", faulty.inventory, *PLANTED)
    assert output.code == 3, output.text


@only_in_soak
@pytest.mark.parametrize("defect", DEFECTS)
def test_a_planted_defect_is_found_and_narrowed_down_in_ten_minutes(
    tmp_path: Path, defect: str
) -> None:
    """Hosts of their own: nodes that forget what they agreed on may never agree again."""
    words = ("-e", f"robustmq_simulator_defects={defect}")
    with sandbox_fleet(tmp_path, f"explored-{os.getpid()}") as made:
        restarted(made, *words)
        explored = ("--for", "10m", "--seed", "1")
        output = made.run("explore", *explored, "-i", made.inventory, *words, timeout=900)
        assert output.code == 3, output.text
        found = max(made.runs.glob("*-explore-series-*/found-1.yml"))
        assert " 0 of " not in found.read_text().splitlines()[1]
