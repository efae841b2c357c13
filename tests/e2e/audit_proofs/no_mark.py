"""Asserts that repeated audits change nothing. RAFTFLEET_TEST_AUDITS sets their number."""

from __future__ import annotations

import os
from typing import TYPE_CHECKING

from raftfleet import sandbox
from tests.audit.helpers import stored_audits
from tests.e2e.test_existing_cluster import on

if TYPE_CHECKING:
    from collections.abc import Callable

    from tests.e2e.conftest import Fleet

AUDITS = int(os.environ.get("RAFTFLEET_TEST_AUDITS", "3"))
# Each listening port with its oldest process, because a child inherits the socket for a moment.
SERVERS = r"""ss -Hltnp | awk '{n = split($6, p, /pid=/); print $4, p[n] + 0}' | sort"""


def assert_audits_leave_no_mark(fleet: Fleet, snapshot: Callable[[], object]) -> None:
    """Assert that audits start and restart no server, and leave ``snapshot()`` unchanged."""
    hosts = [host.name for host in sandbox.load(fleet.name).hosts]
    path = fleet.folder / "no-mark.json"

    def state() -> object:
        return snapshot(), {host: on(fleet, host, SERVERS) for host in hosts}

    before, incomplete = state(), []
    for _ in range(AUDITS):
        path.unlink(missing_ok=True)
        output = fleet.run("audit", "-i", fleet.inventory, "--json", path)
        assert path.exists(), output.text
        if any(audit.facts.errors or not audit.passed for audit in stored_audits(path).values()):
            incomplete.append(output.text)
    print(f"{AUDITS} audits, {len(incomplete)} of them incomplete")  # noqa: T201
    # A request can time out on a busy machine, but audits that read nothing prove nothing.
    assert len(incomplete) <= AUDITS // 20, incomplete[-1]
    after = state()
    assert after == before, f"before the audits: {before}\nafter them: {after}"
