"""The tests that every product passes, in CI and on each of its releases."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from tests.products.no_mark import assert_audits_leave_no_mark

if TYPE_CHECKING:
    from tests.products.cluster import ProductCluster


class Contract:
    def test_init_finds_the_cluster(self, cluster: ProductCluster, record_property) -> None:
        assert f"raft_system: {cluster.SYSTEM}\n" in cluster.fleet.inventory.read_text()
        status = cluster.fleet.run("status", "-i", cluster.fleet.inventory)
        assert status.code == 0, status.text
        assert all(address in status.text for address in cluster.hosts.addresses.values())
        versions = cluster.versions()
        assert versions
        assert all(versions.values())
        record_property("versions", versions)

    def test_the_audit_is_clean(self, cluster: ProductCluster) -> None:
        audits = cluster.audits("healthy")
        assert cluster.SYSTEM in audits
        for audit in audits.values():
            assert audit.errors == ()
            assert [entry for entry in audit.unchecked if entry.rule not in cluster.UNCHECKED] == []
            assert [f for f in audit.findings if f.critical or f.rule not in cluster.WARNINGS] == []
            assert len(audit.passed) > 10

    def test_audits_leave_no_mark(self, cluster: ProductCluster) -> None:
        assert_audits_leave_no_mark(cluster.fleet, cluster.snapshot)

    def test_user_data_survives_a_crash_of_the_leader(self, cluster: ProductCluster) -> None:
        assert [e["class"] for e in self.drill_leader(cluster, "crash")["exits"]] == ["killed"]

    def test_user_data_survives_a_graceful_restart(self, cluster: ProductCluster) -> None:
        assert [e["class"] for e in self.drill_leader(cluster, "a-remove")["exits"]] == ["graceful"]

    def drill_leader(self, cluster: ProductCluster, drill: str) -> dict[str, Any]:
        """Run a drill that has to pass, and to name the leaders that the product's client names."""
        before, earlier_runs = cluster.leader(), {*cluster.fleet.runs.glob("2*")}
        output = cluster.drill(drill)
        assert output.code == 0, output.text
        summary = cluster.fleet.summary()
        # A drill that was repeated after an observation gap began with another leader.
        if before and len({*cluster.fleet.runs.glob("2*")} - earlier_runs) == 1:
            failover = next(
                f for f in summary["failovers"] if cluster.LEADER_GROUP in {"", f["group"]}
            )
            # In an inventory with several clusters, a node's name also has its cluster's name.
            assert cluster.hosts.addresses[before] in failover["victim"]
            assert cluster.hosts.addresses[cluster.leader()] in failover["new_leader"]
        cluster.check_user_data()
        return summary
