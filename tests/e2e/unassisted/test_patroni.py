"""Drills without assistance on Patroni, whose DCS runs on the same hosts."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

from tests.e2e.conftest import only_in_soak
from tests.products.patroni.test_drills import patroni_fleet

from .helpers import passes

if TYPE_CHECKING:
    from collections.abc import Iterator

    from tests.e2e.conftest import Fleet

pytestmark = [pytest.mark.hosts, only_in_soak]


@pytest.fixture(scope="module")
def patroni(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Fleet]:
    with patroni_fleet(tmp_path_factory.mktemp("patroni")) as fleet:
        yield fleet


@pytest.mark.parametrize(
    "drill", ["crash-restart", "reboot", "silent-host", "rolling-reboot", "cold-start"]
)
def test_a_healthy_cluster_passes(patroni: Fleet, drill: str) -> None:
    passes(patroni, drill, repaired="of store")  # raftfleet deployed etcd, so it has to start it


def test_a_paused_patroni_leaves_two_primaries(patroni: Fleet) -> None:
    output = patroni.run("drill", "pause-main-process", "-i", patroni.inventory, timeout=900)
    print(output.text)  # noqa: T201 - shown with `-s`
    assert output.code == 3, output.text
    assert "split-brain" in {
        f["check"] for f in patroni.summary()["findings"] if f["severity"] == "violation"
    }
