"""A procedure can rename a table, but cannot replace it with a copy of another name."""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from tests.products.galera.cluster import Cluster

MIGRATION = "RENAME TABLE client TO customer; CREATE TABLE copy LIKE price; DROP TABLE price"


def test_only_the_dropped_table_is_lost(cluster: Cluster) -> None:
    fleet = cluster.fleet
    for table in ("client", "price"):
        cluster.create_table(f"shop.{table}")
    ssh = (
        "ssh",
        "-F",
        "ssh_config",
        cluster.hosts.addresses["n2"],
        f"mariadb shop -e '{MIGRATION}'",
    )
    options = ("-i", fleet.inventory, "--watch=1", "-e", "raft_state_timeout=3")
    output = fleet.run("observe", *options, "--", *ssh, timeout=300)
    cluster.sql("n1", "DROP TABLE shop.customer, shop.copy")
    assert output.code == 3, output.text
    lost = fleet.summary()["drills"][0]["state"]["lost"]
    assert ["shop.price" in text for text in lost] == [True], lost
