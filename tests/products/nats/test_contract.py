"""The tests that every product passes."""

from __future__ import annotations

import re
from typing import Any

from tests.products.contract import Contract
from tests.products.nats.cluster import DRILL_STREAM, Cluster

_SYMPTOMS = ("writes-survive", "stores-equal", "converges")
_SKIPPED = re.compile(r"'SHOP > raftfleet' skipping message with sequence \d+ with last of (\d+)")


class TestContract(Contract):
    def drill_leader(self, cluster: Cluster, drill: str) -> dict[str, Any]:
        """On 2.9, the drill is allowed to fail for one known defect, which the manual describes.

        The drill's compare-and-swap operations trigger it. The user's streams reject no writes.
        """
        if cluster.release != "2.9":
            return super().drill_leader(cluster, drill)
        before, earlier_runs = cluster.leader(), {*cluster.fleet.runs.glob("2*")}
        output = cluster.drill(drill)
        summary = cluster.fleet.summary()
        if output.code != 0:
            assert output.code == 3, output.text
            assert_skipped_after_restart(cluster, summary, output.text)
        (failover,) = summary["failovers"]
        is_repeated = len({*cluster.fleet.runs.glob("2*")} - earlier_runs) > 1
        assert is_repeated or failover["victim"] == cluster.hosts.addresses[before]
        assert failover["new_leader"] == cluster.hosts.addresses[cluster.leader()]
        cluster.check_user_data()
        # Even after a drill that passes, the replicas can have different sequence numbers.
        cluster.delete_streams("raftfleet")
        cluster.api("STREAM.CREATE.raftfleet", DRILL_STREAM)
        return summary


def assert_skipped_after_restart(cluster: Cluster, summary: dict[str, Any], text: str) -> None:
    """Assert that only the restarted replica is missing data, and that its log shows the defect."""
    (restarted,) = (exited["node"] for exited in summary["exits"])
    violations = {
        (finding["check"], finding["node"])
        for finding in summary["findings"]
        if finding["severity"] == "violation"
    }
    assert violations, text
    assert violations <= {(check, restarted) for check in _SYMPTOMS}, text
    # Every replay skips the stored messages. With the defect, it stores some and then skips more.
    log = (cluster.fleet.runs / "latest/logs" / restarted / "output.log").read_text()
    assert len({*_SKIPPED.findall(log)}) > 1, text
